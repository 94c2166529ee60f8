import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntConsumer;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Generates load with ZooKeeper's own asynchronous client, for zookeeper.ts. Each line of the input is a request,
 * `ID COMMAND ARGUMENT...`. Its response is `ID NUMBER...`, or `ID ERROR`.
 */
public class ZooKeeperDriver {
  static final int MULTI_PUTS = 64;
  static final int SESSION_TIMEOUT_MS = 30_000;
  static final long WAKE_MS = 20;
  /** A prime, so that successive operations use scattered keys. */
  static final long KEY_STRIDE = 7_919;

  final List<ZooKeeper> clients = new ArrayList<>();
  final AtomicInteger sequence = new AtomicInteger();
  final byte[] value;
  String[] keys;
  String hosts;

  ZooKeeperDriver(int valueBytes) {
    value = new byte[valueBytes];
    Arrays.fill(value, (byte) 'a');
  }

  public static void main(String[] arguments) throws Exception {
    var driver = new ZooKeeperDriver(Integer.parseInt(arguments[0]));
    for (var input = new Scanner(System.in); input.hasNext(); ) {
      String id = input.next();
      String command = input.next();
      var response = switch (command) {
        case "connect" -> driver.connect(input.next(), input.nextInt());
        case "fill" -> driver.fill(input.nextInt());
        case "probe" -> driver.probe();
        case "watch" -> driver.watchedPuts(input.nextLong());
        default -> driver.load(command, input.nextInt(), input.nextInt(), input.nextLong());
      };
      response.whenComplete((result, error) -> System.out.println(id + " " + (error == null ? result : error)));
    }
  }

  CompletableFuture<Integer> connect(String hosts, int connections) throws Exception {
    this.hosts = hosts;
    for (var client : clients) client.close();
    clients.clear();
    while (clients.size() < connections) clients.add(new ZooKeeper(hosts, SESSION_TIMEOUT_MS, event -> {}));
    return probe();
  }

  CompletableFuture<Integer> fill(int count) throws Exception {
    keys = new String[count];
    Arrays.setAll(keys, key -> String.format("/bench%07d", key));
    var creations = Arrays.stream(keys)
        .map(key -> Op.create(key, value, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT))
        .toList();
    for (int at = 0; at < count; at += MULTI_PUTS) {
      clients.get(0).multi(creations.subList(at, Math.min(count, at + MULTI_PUTS)));
    }
    return CompletableFuture.completedFuture(count);
  }

  /** Makes one put, in a new session if the last one has expired. */
  CompletableFuture<Integer> probe() throws Exception {
    if (!clients.get(0).getState().isAlive()) return connect(hosts, clients.size());
    var done = new CompletableFuture<Integer>();
    var onResponse = onSuccess(done, () -> done.complete(1));
    clients.get(0).setData("/", value, -1, (code, path, context, stat) -> onResponse.accept(code), null);
    return done;
  }

  /** Keeps operations in flight for a time. Each put of a `multi` counts as one for the rate. */
  CompletableFuture<String> load(String kind, int connections, int inFlight, long durationMs) {
    int size = kind.equals("multi") ? MULTI_PUTS : 1;
    var meter = new Meter(durationMs);
    var running = new AtomicInteger(inFlight / size);
    var done = new CompletableFuture<String>();
    for (int worker = 0; worker < inFlight / size; worker++) {
      var client = clients.get(worker % connections);
      new Runnable() {
        final IntConsumer onResponse = onSuccess(done, () -> {
          meter.record(this.startNanos);
          run();
        });
        long startNanos;

        public void run() {
          startNanos = System.nanoTime();
          if (startNanos < meter.endNanos) send(client, kind, onResponse);
          else if (running.decrementAndGet() == 0) done.complete(meter.result(size));
        }
      }.run();
    }
    wakeUntilDone(done, durationMs + WAKE_MS);
    return done;
  }

  /** A single `sync` with its `getData` sometimes stalls for seconds, until the client's next ping. This ends it sooner. */
  void wakeUntilDone(CompletableFuture<?> done, long delayMs) {
    CompletableFuture.delayedExecutor(delayMs, TimeUnit.MILLISECONDS).execute(() -> {
      if (done.isDone()) return;
      clients.get(0).exists("/", false, (code, path, context, stat) -> {}, null);
      wakeUntilDone(done, WAKE_MS);
    });
  }

  /** Measures the time from a put to its event at another client. The watch exists only during this load. */
  CompletableFuture<String> watchedPuts(long durationMs) throws Exception {
    var watcher = clients.get(clients.size() - 1);
    var events = new Semaphore(0);
    var startNanos = new AtomicLong();
    var meter = new AtomicReference<Meter>();
    watcher.addWatch(keys[0], event -> {
      if (event.getType() != Watcher.Event.EventType.NodeDataChanged) return;
      meter.get().record(startNanos.get());
      events.release();
    }, AddWatchMode.PERSISTENT);
    meter.set(new Meter(durationMs));
    while (System.nanoTime() < meter.get().endNanos) {
      startNanos.set(System.nanoTime());
      clients.get(0).setData(keys[0], value, -1);
      if (!events.tryAcquire(SESSION_TIMEOUT_MS, TimeUnit.MILLISECONDS)) throw new TimeoutException("no event");
    }
    String result = meter.get().result(1);
    watcher.removeAllWatches(keys[0], Watcher.WatcherType.Any, false);
    return CompletableFuture.completedFuture(result);
  }

  void send(ZooKeeper client, String kind, IntConsumer onResponse) {
    switch (kind) {
      case "put" -> client.setData(nextKey(), value, -1, (code, path, context, stat) -> onResponse.accept(code), null);
      case "multi" -> {
        var puts = new ArrayList<Op>();
        while (puts.size() < MULTI_PUTS) puts.add(Op.setData(nextKey(), value, -1));
        client.multi(puts, (code, path, context, results) -> onResponse.accept(code), null);
      }
      case "get", "stale-get" -> {
        if (kind.equals("get")) client.sync("/", (code, path, context) -> {}, null);
        client.getData(nextKey(), false, (code, path, context, data, stat) -> onResponse.accept(code), null);
      }
      default -> throw new IllegalArgumentException(kind);
    }
  }

  String nextKey() {
    return keys[(int) (sequence.getAndIncrement() * KEY_STRIDE % keys.length)];
  }

  /** Returns a handler of response codes, which either continues with `next` or fails `done`. */
  static IntConsumer onSuccess(CompletableFuture<?> done, Runnable next) {
    return code -> {
      if (code == KeeperException.Code.OK.intValue()) next.run();
      else done.completeExceptionally(KeeperException.create(KeeperException.Code.get(code)));
    };
  }

  /** Collects the latencies of one load, which begins when the meter is created. */
  static class Meter {
    final long beginNanos = System.nanoTime();
    final long endNanos;
    long[] latencyNanos = new long[1024];
    int count;

    Meter(long durationMs) {
      endNanos = beginNanos + durationMs * 1_000_000;
    }

    synchronized void record(long startNanos) {
      if (count == latencyNanos.length) latencyNanos = Arrays.copyOf(latencyNanos, 2 * count);
      latencyNanos[count++] = System.nanoTime() - startNanos;
    }

    /** Returns the operations per second, and the p50 and the p99 in ms. A request has `size` operations. */
    synchronized String result(int size) {
      double perSecond = 1e9 * count * size / (System.nanoTime() - beginNanos);
      Arrays.sort(latencyNanos, 0, count);
      return String.format(Locale.ROOT, "%f %f %f", perSecond, percentileMs(0.5), percentileMs(0.99));
    }

    double percentileMs(double share) {
      return latencyNanos[Math.max(0, (int) Math.ceil(count * share) - 1)] / 1e6;
    }
  }
}

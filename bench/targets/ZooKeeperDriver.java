import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Generates load with ZooKeeper's own asynchronous client, for zookeeper.ts. Each line of the input is a request,
 * `ID COMMAND ARGUMENT...`. Its response is `ID NUMBER`, or `ID ERROR`.
 */
public class ZooKeeperDriver {
  static final int MULTI_PUTS = 64;
  static final int SESSION_TIMEOUT_MS = 30_000;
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

  /** Keeps operations in flight for a time, and returns their number. Each put of a `multi` counts as one. */
  CompletableFuture<Integer> load(String kind, int connections, int inFlight, long durationMs) {
    int size = kind.equals("multi") ? MULTI_PUTS : 1;
    long endNanos = System.nanoTime() + durationMs * 1_000_000;
    var operations = new AtomicInteger();
    var running = new AtomicInteger(inFlight / size);
    var done = new CompletableFuture<Integer>();
    for (int worker = 0; worker < inFlight / size; worker++) {
      var client = clients.get(worker % connections);
      new Runnable() {
        final IntConsumer onResponse = onSuccess(done, this);

        public void run() {
          if (System.nanoTime() < endNanos) {
            operations.addAndGet(size);
            send(client, kind, onResponse);
          } else if (running.decrementAndGet() == 0) {
            done.complete(operations.get());
          }
        }
      }.run();
    }
    return done;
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
  static IntConsumer onSuccess(CompletableFuture<Integer> done, Runnable next) {
    return code -> {
      if (code == KeeperException.Code.OK.intValue()) next.run();
      else done.completeExceptionally(KeeperException.create(KeeperException.Code.get(code)));
    };
  }
}

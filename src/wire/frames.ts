/** Every frame that clients and nodes exchange on `/client`. */

import type { AdminFrame, ClusterFrame, MembersFrame, PlacedFrame } from './admin-frames.ts';
import type {
  CallerFrame,
  CommandFrame,
  ErrorFrame,
  GoodbyeFrame,
  HelloFrame,
  LoadFrame,
  PingFrame,
  PongFrame,
  QueryFrame,
  ResultFrame,
  StatusFrame,
  StatusRequestFrame,
  UnwatchFrame,
  WatchEndedFrame,
  WatchEventsFrame,
  WatchFrame,
  WatchStartedFrame,
  WelcomeFrame,
} from './client-frames.ts';

/** Frames that clients send. */
export type ClientFrame =
  | HelloFrame
  | CallerFrame
  | CommandFrame
  | QueryFrame
  | WatchFrame
  | UnwatchFrame
  | StatusRequestFrame
  | AdminFrame
  | PingFrame;

/** Frames that nodes send to clients. */
export type ServerFrame =
  | WelcomeFrame
  | ResultFrame
  | ErrorFrame
  | LoadFrame
  | WatchStartedFrame
  | WatchEventsFrame
  | WatchEndedFrame
  | StatusFrame
  | MembersFrame
  | PlacedFrame
  | ClusterFrame
  | PongFrame
  | GoodbyeFrame;

// SPDX-License-Identifier: Apache-2.0
// What replicas say to each other. docs/internals/replication.md, "Messages".
#pragma once

#include <cstdint>
#include <span>
#include <variant>

#include "core/vsr/checkpoint.hpp"
#include "core/vsr/dvc.hpp"
#include "core/vsr/ids.hpp"
#include "core/vsr/standstill.hpp"

namespace sluice::vsr {

// Primary to backup: append this entry, whose bytes go with the message.
struct Prepare {
  Header header;
  Op commit;
};
// Backup to primary: this entry and everything below it is durable in my log.
struct PrepareOk {
  OpId entry;
};
// Primary to backup, also as the sign of life: everything up to here is committed.
struct Commit {
  Op commit;
};
// I want the message's view to begin, and have not left my own.
struct StartViewChange {};
// I have left my view; this is my log. To the primary of the message's view.
struct DoViewChange {
  Dvc dvc;
};
// The log of the message's view, from its commit on.
struct StartView {
  Op commit;
  std::span<const Header> headers;
  std::uint64_t nonce = 0;  // of the question that it answers
};
// Which view is it, and what is its log? I know of none above the message's.
struct RequestStartView {
  std::uint64_t nonce = 0;  // of one that may have lost something, and counts only answers to this start
  bool lost = false;        // anything, with its disk
};
// The answer of a backup: I am normal in the message's view.
struct CurrentView {
  std::uint64_t nonce = 0;
};
// The answer of one that may have lost anything itself.
struct AlsoLost {
  std::uint64_t nonce = 0;
};
// Send me the entries of these ops.
struct RequestEntries {
  Op first;
  Op last;
};
// One of them, with its bytes. What is not above the sender's commit is committed.
struct RepairEntry {
  Header header;
  Op commit;
};

// Entries that you asked for are gone from my log: they are in this checkpoint.
struct OfferCheckpoint {
  Checkpoint checkpoint;
};
// Send me these chunks of the checkpoint with that digest, `end` not included.
struct RequestChunks {
  U128 digest;
  std::uint32_t first = 0;
  std::uint32_t end = 0;
};
// One of them, with its bytes.
struct Chunk {
  U128 digest;
  std::uint32_t index = 0;
};

// I cannot begin the message's view, nor could anybody else: the reports that there are will not do.
struct StandsStill {
  Standstill why;
};

struct Message {
  ReplicaIndex from;
  View view;
  std::variant<Prepare, PrepareOk, Commit, StartViewChange, DoViewChange, StartView, RequestStartView, CurrentView, RequestEntries,
               RepairEntry, OfferCheckpoint, RequestChunks, Chunk, AlsoLost, StandsStill>
      body;
};

}  // namespace sluice::vsr

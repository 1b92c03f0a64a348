// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/entry.hpp"

namespace sluice::node {

// What a group's committed entries are applied to. All calls on the group's shard.
class StateMachine {
 public:
  virtual ~StateMachine() = default;
  // The next committed entry. An error that is the op's own outcome goes to whoever proposed it; any other means that the entry cannot be
  // understood: the group stops.
  virtual Result<void> apply(const entry::EntryView& entry) = 0;
  [[nodiscard]] virtual ByteVector encode_checkpoint() const = 0;
  // False while the state speaks of things that are not on the disk yet.
  [[nodiscard]] virtual bool may_checkpoint() const { return true; }
  // A segment that had damage is sound again.
  virtual void on_mended(Op /*segment*/) {}
  // After one or more entries were applied and their proposers answered.
  virtual void on_commit() {}
  // After a checkpoint became durable.
  virtual void on_checkpoint() {}
  // A peer has deleted the entries up to this op, after a trim that this replica has no space to reach.
  virtual void on_released(Op /*last*/) {}
  // A checkpoint of another replica is to take the place of the log, which is the work of a start. The host is silent from now on; its
  // owner closes and destroys it, but not inside this call, opens the replica again and makes another host.
  virtual void on_begins_anew() {}
  // Something failed that costs no record and is tried again later: a checkpoint, the removal of a segment.
  virtual void on_warning(const Error& error) = 0;
  // A write or sync failed: nothing more is acknowledged, ever.
  virtual void on_fenced(const Error& error) = 0;
};

}  // namespace sluice::node

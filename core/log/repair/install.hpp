// SPDX-License-Identifier: Apache-2.0
// The log of a replica that is too far behind. docs/internals/log-format.md, "Order of writes".
#pragma once

#include <cstdint>

#include "core/base/result.hpp"
#include "core/log/entry_log.hpp"
#include "core/log/format/checkpoint.hpp"
#include "core/storage/storage.hpp"

namespace sluice::log {

// What the owner knows of the log that is replaced.
enum class ReplacedLog : std::uint8_t {
  kServed,   // a start had opened it, and it was in use until now: it may be removed
  kUnknown,  // it was refused, or this process never opened it: it may hold acknowledged records that nobody else has
};

// Replaces whatever the directory of a log holds by the checkpoint of another replica. Nobody has the log open. EntryLog::open() then finds
// that checkpoint, its entry as the head, nothing behind it and nothing in doubt, and a higher epoch than any slot that could be read.
//
// After a crash or an error it is done again, from whatever is there, before the log is opened: the state record of the replica says so.
// Done again, it also takes away what was appended since. So nothing is appended before a record that does not name the installation is
// durable, and the bytes of the checkpoint are kept until then.
//
// The files of a log that was served are removed, as by retention. Every other one is set aside as `*.cut-<n>`, and takes its room until
// somebody removes it: one that is kUnknown, was refused, or has a header page or a checkpoint that cannot be read or does not verify.
//
// A checkpoint has the state of a group, not its records: those up to it are not on this disk afterwards. Nothing here or in core/vsr looks
// at what is still retained. Whoever offers a checkpoint has to choose one at or below the trim floor; else retained records are on fewer
// disks than a quorum (core/node/replication/state_transfer.cpp).
//
// The owner stores a new witness with the first entry behind it. The one of the old log is in no log that begins here, so until then a
// start after a crash trusts too little, never too much.
//
// Errors, before anything is changed: log.foreign_segment if it is the checkpoint of another group; base.invalid_argument if it has no
// timestamp; log.newer_format or log.older_format if another release wrote the old log. Then base.no_space and other I/O errors. [blocking]
[[nodiscard]] Result<void> install_checkpoint(storage::Storage& storage, const LogOptions& options, const Checkpoint& checkpoint,
                                              ReplacedLog replaced);

}  // namespace sluice::log

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/node/disk/data_directory.hpp"
#include "core/node/replication/transfer_checkpoint.hpp"
#include "core/storage/io_queue.hpp"
#include "core/storage/storage.hpp"

namespace sluice::node {

// The transfer checkpoints beside the log of one replica. One is *kept* for the end of each segment; once retention has taken what is
// before that, it is *offered* to replicas that miss it. What such a replica takes is an offered one there, too. The loss of one costs
// others time, and nobody a record.
//
// find() and load() block. The rest is called on the shard and answers there, never inside the call, also when this is gone.
class TransferFiles {
 public:
  template <typename T>
  using Done = std::move_only_function<void(Result<T>)>;
  struct Loaded {
    TransferCheckpoint checkpoint;
    vsr::Checkpoint name;  // by which replicas know it
  };

  // `storage` and `queue` outlive what is asked of them. `directory` is that of the group's log.
  TransferFiles(storage::Storage& storage, storage::IoQueue& queue, std::string directory, GroupDirectory group)
      : storage_(storage), queue_(queue), directory_(std::move(directory)), group_(group) {}

  // Looks which ones there are. [blocking]
  [[nodiscard]] Result<void> find();
  // An offered one. Errors: base.not_found; those of decode_transfer; I/O. [blocking]
  [[nodiscard]] Result<Loaded> load(Op op) const;

  [[nodiscard]] const std::set<Op>& kept() const { return there_->kept; }
  [[nodiscard]] const std::set<Op>& offered() const { return there_->offered; }
  void keep(TransferCheckpoint checkpoint, Done<void> done);
  // Offers one that is kept, from now on and after every crash.
  void offer(Op op, Done<vsr::Checkpoint> done);
  // Offers what came from another replica, if it is what that has called it.
  void take(const vsr::Checkpoint& name, ByteVector bytes, Done<void> done);
  // Chunks `first` to `end` - 1 of an offered one, unverified: its name says whether they are right.
  void read(Op op, std::uint32_t first, std::uint32_t end, Done<ByteVector> done);
  // Leaves the one that is offered at `newest`, the one that was offered before it, and what is kept for later.
  void remove_older(Op newest, Op before);

 private:
  struct There {
    std::set<Op> kept;
    std::set<Op> offered;
  };

  storage::Storage& storage_;
  storage::IoQueue& queue_;
  std::string directory_;
  GroupDirectory group_;
  std::shared_ptr<There> there_ = std::make_shared<There>();
};

// Stores a checkpoint beside a log that no replica is running. [blocking]
[[nodiscard]] Result<void> write_transfer_file(storage::Storage& storage, const std::string& directory,
                                               const TransferCheckpoint& checkpoint, bool offered);

}  // namespace sluice::node

// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/base/result.hpp"
#include "core/node/disk/data_directory.hpp"
#include "core/storage/storage.hpp"
#include "core/vsr/state_codec.hpp"

namespace sluice::node {

inline constexpr const char* kStateLogName = "states";
inline constexpr std::uint64_t kStateLogCompactBytes = 1ULL << 20;  // of a file that is worth writing anew

// What the replicas of this node have promised, in one file for all groups: each record replaces the one before it of its group. Calls
// block; any thread. After a failed sync, and after a failed write but on a full disk, every later append gets the same error: nothing is
// known of the file then.
class StateLog {
 public:
  struct Record {
    GroupDirectory group;
    ByteVector bytes;  // by vsr::encode_state()
  };

  // One that is missing is made with the first record. What is there is written anew: an earlier process may have left it in the page cache
  // alone, and most of it may be old. Errors: node.damaged_directory if a record may be missing that something depends on; I/O.
  [[nodiscard]] static Result<std::unique_ptr<StateLog>> open(storage::Storage& storage, std::string directory,
                                                              std::uint64_t compact_bytes = kStateLogCompactBytes);

  [[nodiscard]] std::optional<vsr::GroupState> find(GroupDirectory group) const;
  // All of them are durable when it returns, by one sync for all callers that wait by then. base.no_space: none of them counts, and it may
  // be tried again.
  [[nodiscard]] Result<void> append(std::span<const Record> records);
  // Groups that are gone: what is known of them goes when the file is written anew.
  void forget(GroupDirectory group);
  // Groups created after catalog op `known_to` are kept too.
  void keep_only(const std::set<GroupDirectory>& groups, Op known_to = vsr::kEverything);

 private:
  StateLog(storage::Storage& storage, std::string directory, std::uint64_t compact_bytes)
      : storage_(storage), directory_(std::move(directory)), compact_bytes_(compact_bytes), compact_at_(compact_bytes) {}
  // Of one call of append().
  struct Request {
    std::span<const Record> records;
    std::optional<Result<void>> outcome = std::nullopt;
  };

  [[nodiscard]] std::string path() const;
  [[nodiscard]] Result<Bytes> load(Bytes bytes);
  [[nodiscard]] Result<void> write_anew(Bytes bytes);
  [[nodiscard]] Result<void> write_in_place(Bytes bytes);
  void write_requests();
  [[nodiscard]] Result<void> write(std::span<Request* const> requests);
  [[nodiscard]] Result<void> cut_torn();
  [[nodiscard]] Result<void> mark_durable();
  [[nodiscard]] Result<void> compact();
  [[nodiscard]] ByteVector contents() const;
  [[nodiscard]] std::unexpected<Error> damaged(std::uint64_t position) const;

  storage::Storage& storage_;
  const std::string directory_;
  const std::uint64_t compact_bytes_;

  std::mutex file_mutex_;  // of what follows, and of the outcomes of requests
  storage::FilePtr file_;  // null: there is none
  std::uint64_t end_ = 0;
  std::uint64_t compact_at_;
  bool torn_ = false;  // a write that met a full disk has left something behind the end
  std::optional<Error> broken_;

  mutable std::mutex memory_mutex_;              // of what follows; taken last
  std::map<GroupDirectory, ByteVector> newest_;  // record of each group
  std::vector<Request*> waiting_;
};

}  // namespace sluice::node

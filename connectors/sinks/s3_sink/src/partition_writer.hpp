// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/record.hpp>

#include "announcement.hpp"
#include "key_template.hpp"
#include "write_access.hpp"

namespace sluice::s3 {

// Turns the records of one partition into objects, each record once. There is one open object per directory, and they are uploaded
// together.
//
// Every object is a multipart upload, announced in the partition's state object before any data is sent. Recovery aborts these uploads, so
// a delayed request cannot complete one later. If an object is then missing, the offsets are read again, and the records that the other
// objects hold are dropped.
class PartitionWriter {
 public:
  // Recovers the partition's position from the bucket.
  PartitionWriter(const SinkSettings& settings, Client& client, WriteAccess& access, Context& context, const Assignment& part);

  // Adds the record at index `first` and those that share its offset (a transform can split a record), or throws and adds none.
  // Uploads the open objects first if they are full. Returns the next index.
  [[nodiscard]] std::uint32_t append(const Batch& batch, std::uint32_t first);
  // Uploads the open objects, if any. After a failure, they take no more records and the call can be repeated.
  void upload();

  [[nodiscard]] std::uint64_t durable_next() const { return durable_next_; }
  [[nodiscard]] std::size_t buffered_bytes() const;

 private:
  struct OpenObject {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::string body{};
    OffsetList offsets{};
    bool sealed = false;  // the body is final and compressed
    std::optional<Upload> attempt{};
    bool in_doubt = false;  // the attempt has failed, or may have
    bool complete = false;
  };

  void recover();
  [[nodiscard]] bool abort_or_confirm(const Upload& attempt);
  [[nodiscard]] bool is_written(const std::string& directory, std::uint64_t offset) const;
  void set_directory(const Batch& batch, const Record& record, std::string& directory);
  [[nodiscard]] bool has_space_for_directories() const;
  void seal(OpenObject& object) const;
  void announce();
  void send(OpenObject& object);

  const SinkSettings& settings_;
  Client& client_;
  WriteAccess& access_;
  Context& context_;
  PathTemplate path_;
  std::string stem_;  // the start of every file name of this partition
  std::string state_key_;
  std::uint64_t durable_next_;
  std::uint64_t accepted_next_ = 0;
  std::map<std::string, OpenObject> objects_;  // by directory
  bool closed_ = false;                        // an object is full, or the upload has begun
  std::size_t offset_bytes_ = 0;
  std::vector<AnnouncedObject> written_;                               // before a crash, with offsets from durable_next_ on
  std::map<std::string, std::vector<std::uint64_t>> written_offsets_;  // the same, by directory
  std::vector<std::string> directories_;                               // of the records that share the current offset
  std::optional<std::chrono::minutes> cached_time_;
  std::string cached_directory_;
};

}  // namespace sluice::s3

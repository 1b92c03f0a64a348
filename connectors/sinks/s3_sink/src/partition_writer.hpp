// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include <sluice/record.hpp>

#include "connectors/lib/s3/client.hpp"
#include "key_template.hpp"
#include "sink_settings.hpp"

namespace sluice::s3 {

// Turns the records of one partition into objects, each record once.
//
// Every object is a multipart upload, announced in the partition's state object before any data is sent. Recovery aborts that upload, so
// a delayed request cannot complete it later. The existence of the object then decides where to resume.
class PartitionWriter {
 public:
  // Recovers the partition's position from the bucket.
  PartitionWriter(const SinkSettings& settings, Client& client, Context& context, const Assignment& part);

  // Adds the record at index `first` and those that share its offset (a transform can split a record), or throws and adds none.
  // Uploads the open object first if they do not belong in it. Returns the next index.
  [[nodiscard]] std::uint32_t append(const Batch& batch, std::uint32_t first);
  // Uploads the open object, if any. After a failure, the object takes no more records and the call can be repeated.
  void upload();

  [[nodiscard]] std::uint64_t durable_next() const { return durable_next_; }
  [[nodiscard]] std::size_t buffered_bytes() const { return object_ ? object_->body.size() : 0; }

 private:
  struct OpenObject {
    std::string directory;
    std::uint64_t first;
    std::uint64_t last;
    std::string body;
    bool sealed;  // the body is final and compressed
    std::optional<Upload> attempt;
  };

  void recover();
  [[nodiscard]] bool abort_or_confirm(const Upload& attempt);
  void announce(const Upload& attempt, std::uint64_t next);
  void seal(OpenObject& object) const;
  [[nodiscard]] const std::string& directory_of(const Batch& batch, const Record& record);

  const SinkSettings& settings_;
  Client& client_;
  Context& context_;
  std::string stem_;  // the start of every file name of this partition
  std::string state_key_;
  std::uint64_t durable_next_;
  std::optional<OpenObject> object_;
  std::optional<std::chrono::minutes> directory_time_;
  std::string directory_;  // cached for directory_time_
};

}  // namespace sluice::s3

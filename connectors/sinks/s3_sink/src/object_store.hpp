// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include "draft_file.hpp"
#include "sink_settings.hpp"

namespace sluice::s3 {

// Where the sink writes: a bucket or a local directory. The functions have the contracts of Client's and WriteAccess's.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  virtual void open() = 0;
  virtual void check_directory(const std::string& directory) = 0;
  virtual void wrote_data() {}

  // For state objects.
  [[nodiscard]] virtual std::optional<std::string> get(const std::string& key) = 0;
  virtual void put(const std::string& key, std::string_view body) = 0;

  // For data objects.
  [[nodiscard]] virtual bool exists(const std::string& key) = 0;
  // Returns nothing if the object does not exist.
  [[nodiscard]] virtual std::optional<std::uint64_t> size_of(const std::string& key) = 0;
  [[nodiscard]] virtual Upload create_upload(const std::string& key) = 0;
  virtual void complete_upload(const Upload& upload, std::string_view body) = 0;
  // A store that has drafts can take an object's bytes before its key is known. complete_draft() then replaces complete_upload().
  [[nodiscard]] virtual std::optional<DraftFile> create_draft() { return std::nullopt; }
  virtual void complete_draft(const Upload& /*upload*/, DraftFile& /*draft*/) {}
  virtual void abort_upload(const Upload& upload) = 0;
  // The keys of the files in a directory and in the `name=value` directories below it.
  [[nodiscard]] virtual std::vector<std::string> list_table(const std::string& directory) = 0;
  virtual void remove(const std::string& key) = 0;
  // Returns nothing if the object does not exist.
  [[nodiscard]] virtual std::optional<std::string> read(const std::string& key) = 0;
  // After a failure, the object may be at both keys.
  virtual void move(const std::string& from, const std::string& to) = 0;
  // How many threads may call complete_upload at once.
  [[nodiscard]] virtual std::size_t concurrent_uploads() const { return 1; }
};

// Both arguments must outlive the store.
[[nodiscard]] std::unique_ptr<ObjectStore> make_bucket_store(const SinkSettings& settings, Context& context);
[[nodiscard]] std::unique_ptr<ObjectStore> make_directory_store(const SinkSettings& settings, Context& context);

}  // namespace sluice::s3

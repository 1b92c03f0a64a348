// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>

#include "object_store.hpp"

namespace sluice::s3 {

// The setting `staged`: keeps a job's data files and column types below `state_prefix` until publish(). The rest of the sink sees them at
// their final keys. With existing_files = "replace" it sees no other job's files, so it deletes none.
class StagedStore final : public ObjectStore {
 public:
  StagedStore(const SinkSettings& settings, const Context& context, std::unique_ptr<ObjectStore> store);

  // Moves the files to their tables' directories, and applies `existing_files`. It can be repeated after a crash.
  void publish();
  // Deletes what is still staged.
  void discard();

  void open() override { store_->open(); }
  void check_directory(const std::string& directory) override { store_->check_directory(directory); }
  void wrote_data() override { store_->wrote_data(); }
  std::optional<std::string> get(const std::string& key) override;
  void put(const std::string& key, std::string_view body) override;
  bool exists(const std::string& key) override { return store_->exists(staged(key)) || store_->exists(key); }
  std::optional<std::uint64_t> size_of(const std::string& key) override { return store_->size_of(located(key)); }
  Upload create_upload(const std::string& key) override;
  void complete_upload(const Upload& upload, std::string_view body) override {
    store_->complete_upload({staged(upload.key), upload.id}, body);
  }
  std::optional<DraftFile> create_draft() override { return store_->create_draft(); }
  void complete_draft(const Upload& upload, DraftFile& draft) override { store_->complete_draft({staged(upload.key), upload.id}, draft); }
  void abort_upload(const Upload& upload) override { store_->abort_upload({staged(upload.key), upload.id}); }
  std::vector<std::string> list_table(const std::string& directory) override;
  void remove(const std::string& key) override;
  std::optional<std::string> read(const std::string& key) override { return store_->read(located(key)); }
  void move(const std::string& from, const std::string& to) override { store_->move(located(from), staged(to)); }
  [[nodiscard]] std::size_t concurrent_uploads() const override { return store_->concurrent_uploads(); }

 private:
  [[nodiscard]] std::string staged(const std::string& key) const;
  [[nodiscard]] std::string located(const std::string& key) { return store_->exists(staged(key)) ? staged(key) : key; }
  [[nodiscard]] std::optional<std::string> staged_types(const std::string& key) const;
  // The final keys of the table's staged files.
  [[nodiscard]] std::vector<std::string> staged_files(const std::string& directory);
  // The data files that are in the table's directory, of this job or of the others.
  [[nodiscard]] std::vector<std::string> visible_files(const std::string& directory, bool own);
  [[nodiscard]] std::vector<std::string> staged_tables();
  void publish_table(const std::string& directory);

  const SinkSettings& settings_;
  std::unique_ptr<ObjectStore> store_;
  std::string own_state_;
  std::string staging_;
  std::set<std::string> noted_tables_;
};

}  // namespace sluice::s3

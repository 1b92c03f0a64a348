// SPDX-License-Identifier: Apache-2.0
#include "staged_store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>

#include "directory_swap.hpp"
#include "key_template.hpp"
#include "table_directory.hpp"

namespace sluice::s3 {
namespace {

// It hides a file from a pattern such as lake/**/*.parquet.
constexpr std::string_view kUnpublishedSuffix = ".staged";

// A path with levels other than `name=value` has no directory for the table. Its files are only ever added.
std::string staged_directory_of(const SinkSettings& settings, const std::string& key) {
  if (!settings.manages_tables()) return key.substr(0, key.rfind('/') + 1);
  std::size_t end = 0;
  for (auto levels = std::ranges::count(table_pattern(settings.path_template), '/'); levels > 0; --levels) end = key.find('/', end) + 1;
  return key.substr(0, end);
}

}  // namespace

StagedStore::StagedStore(const SinkSettings& settings, const Context& context, std::unique_ptr<ObjectStore> store)
    : settings_(settings),
      store_(std::move(store)),
      own_state_(settings.state_directory() + key_segment(context.connector_key()) + '/'),
      staging_(own_state_ + "staging/") {}

// An archived object cannot be copied, and most storage classes charge for an early delete.
std::string StagedStore::staged(const std::string& key) const {
  return settings_.storage_class.empty() ? fmt::format("{}files/{}{}", staging_, key, kUnpublishedSuffix) : key;
}

std::optional<std::string> StagedStore::staged_types(const std::string& key) const {
  if (!key.starts_with(settings_.state_directory() + "types-")) return std::nullopt;
  return staging_ + "types" + key.substr(key.rfind('/'));
}

std::optional<std::string> StagedStore::get(const std::string& key) {
  const auto own = staged_types(key);
  const auto text = own ? store_->get(*own) : std::nullopt;
  return text ? text : store_->get(key);
}

void StagedStore::put(const std::string& key, std::string_view body) {
  store_->put(staged_types(key).value_or(key), body);
}

Upload StagedStore::create_upload(const std::string& key) {
  if (const std::string directory = staged_directory_of(settings_, key); !noted_tables_.contains(directory)) {
    store_->put(fmt::format("{}tables/{:.32}.name", staging_, aws::sha256_hex(directory)), directory);
    noted_tables_.insert(directory);
  }
  return {key, store_->create_upload(staged(key)).id};
}

void StagedStore::remove(const std::string& key) {
  store_->remove(staged(key));
  store_->remove(key);
}

std::vector<std::string> StagedStore::staged_files(const std::string& directory) {
  const std::string root = staging_ + "files/";
  std::vector<std::string> keys = store_->list_table(root + directory);
  std::erase_if(keys, [](const std::string& key) { return !key.ends_with(kUnpublishedSuffix); });
  for (std::string& key : keys) key = key.substr(root.size(), key.size() - root.size() - kUnpublishedSuffix.size());
  std::ranges::sort(keys);
  return keys;
}

// A partition stores its state before its first file.
std::vector<std::string> StagedStore::visible_files(const std::string& directory, bool own) {
  std::map<std::string, bool> stems;
  std::vector<std::string> keys = store_->list_table(directory);
  std::erase_if(keys, [&](const std::string& key) {
    if (!is_table_file(settings_, key)) return true;
    std::string stem(stem_of_file(key));
    if (stem.starts_with("%5F")) stem.replace(0, 3, "_");
    const auto [entry, is_new] = stems.try_emplace(stem);
    if (is_new) entry->second = store_->exists(own_state_ + stem + ".json");
    return entry->second != own;
  });
  std::ranges::sort(keys, std::greater());  // a columns file is deleted after its data file
  return keys;
}

std::vector<std::string> StagedStore::list_table(const std::string& directory) {
  if (directory.starts_with(own_state_)) return store_->list_table(directory);
  const bool replaces = settings_.existing_files == ExistingFiles::kReplace;
  std::vector<std::string> keys = replaces ? visible_files(directory, /*own=*/true) : store_->list_table(directory);
  std::ranges::move(staged_files(directory), std::back_inserter(keys));
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  return keys;
}

std::vector<std::string> StagedStore::staged_tables() {
  std::vector<std::string> directories;
  for (const std::string& key : store_->list_table(staging_ + "tables/")) {
    if (key.ends_with(".name")) directories.push_back(store_->get(key).value());
  }
  return directories;
}

void StagedStore::publish_table(const std::string& directory) {
  const std::vector<std::string> added = staged_files(directory);
  std::vector<std::string> old;
  if (settings_.existing_files == ExistingFiles::kReplace) old = visible_files(directory, /*own=*/false);
  if (!settings_.directory.empty() && !directory.empty()) {
    const std::filesystem::path root = settings_.directory;
    DirectorySwap swap{.directory = (root / directory).parent_path(), .scratch = root / staging_ / ".swap", .old_files = old.size()};
    for (const std::string& key : added) swap.files.emplace(key.substr(directory.size()), root / staged(key));
    if (swap.run()) return;
  }
  for (const std::string& key : added) store_->move(staged(key), key);
  for (const std::string& key : old) store_->remove(key);
}

void StagedStore::publish() {
  const std::vector<std::string> directories = staged_tables();
  for (const std::string& directory : directories) {
    if (settings_.existing_files == ExistingFiles::kFail && !visible_files(directory, /*own=*/false).empty())
      throw FatalError("s3.directory_not_empty", fmt::format("{} has got other files since this copy began", directory),
                       {.hint = "Copy it again with --replace."});
  }
  for (const std::string& directory : directories) publish_table(directory);
  for (const std::string& key : store_->list_table(staging_ + "types/")) {
    if (key.ends_with(".json")) store_->put(settings_.state_directory() + key.substr(key.rfind('/') + 1), store_->get(key).value());
  }
}

void StagedStore::discard() {
  if (!settings_.directory.empty()) {
    std::filesystem::remove_all(std::filesystem::path(settings_.directory) / staging_);
    return;
  }
  for (const std::string& directory : staged_tables()) {
    for (const std::string& key : staged_files(directory)) store_->remove(staged(key));
  }
  for (const char* notes : {"types/", "tables/"}) {
    for (const std::string& key : store_->list_table(staging_ + notes)) store_->remove(key);
  }
}

}  // namespace sluice::s3

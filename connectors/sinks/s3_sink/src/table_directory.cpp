// SPDX-License-Identifier: Apache-2.0
#include "table_directory.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include <sluice/mirror/store.hpp>
#include <sluice/outcome.hpp>

#include "announcement.hpp"
#include "columns_file.hpp"
#include "key_template.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kIdentityHashChars = 16;
constexpr std::size_t kFirstOffsetDigits = 20;
constexpr std::string_view kRetryStream = "/dlq";  // follows the job in the origin of retried dead letters

}  // namespace

std::string_view stem_of_file(std::string_view key) {
  std::string_view name = key.substr(key.rfind('/') + 1);
  for (int offsets = 0; offsets < 2; ++offsets) name = name.substr(0, name.rfind('-'));
  return name;
}

// The sink's own files in another format or compression would repeat the rows. Between the older formats, jobs may rely on sharing a
// directory.
bool is_table_file(const SinkSettings& settings, std::string_view key) {
  if (key.ends_with(settings.extension())) return true;
  const std::string_view stem = stem_of_file(key);
  const std::string_view name = key.substr(key.rfind('/') + 1);
  const std::string_view rest = name.substr(stem.size());
  const bool has_own_name = stem.size() > kIdentityHashChars && stem[stem.size() - kIdentityHashChars - 1] == '-' &&
                            rest.find_first_not_of("0123456789", 1) == kFirstOffsetDigits + 1;
  if (!has_own_name || settings.mode == SinkMode::kUpsert) return false;
  return settings.writes_text_tables() || rest.find(".csv") != std::string_view::npos || rest.find(".json") != std::string_view::npos;
}

std::string table_pattern(std::string_view path_template) {
  std::string pattern;
  bool is_below = false;
  for (const std::string_view level : path_levels(path_template)) {
    const auto count = [&](std::string_view text) {
      std::size_t found = 0;
      for (std::size_t at = level.find(text); at != std::string_view::npos; at = level.find(text, at + 1)) ++found;
      return found;
    };
    const std::size_t names = count("{stream}") + count("{topic}") + count("{table}");
    is_below = is_below || count("{") > names;
    if (!is_below) {
      pattern.append(level).push_back('/');
    } else if (names > 0 || level.substr(0, level.find('{')).find('=') == std::string_view::npos) {
      throw ConfigError("/path_template",
                        fmt::format("`mode` and existing_files need one directory per table, but the level {} divides it", level),
                        "use a template such as \"{topic}\" or \"{topic}/dt={date}\"");
    }
  }
  return pattern;
}

TableDirectory::TableDirectory(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part,
                               std::string file_stem)
    : settings_(settings),
      store_(store),
      context_(context),
      path_(table_pattern(settings.path_template)),
      file_stem_(std::move(file_stem)),
      job_(mirror::job_of(part.cluster_id())),
      origin_(origin_of(part)) {}

std::string TableDirectory::directory_of(const NameTemplate::Input& input, JsonValue payload) {
  std::string directory;
  path_.render(input, payload, directory);
  return directory;
}

std::vector<std::string> TableDirectory::data_files(const std::string& directory) {
  origins_.clear();
  std::vector<std::string> keys = store_.list_table(directory);
  std::erase_if(keys, [&](const std::string& key) { return !is_table_file(settings_, key); });
  std::ranges::sort(keys, std::greater());  // a columns file is deleted after its data file
  return keys;
}

std::optional<std::uint64_t> TableDirectory::own_offset(std::string_view key) const {
  const std::string_view name = key.substr(key.rfind('/') + 1);
  if (!name.starts_with(file_stem_ + '-')) return std::nullopt;
  std::uint64_t offset = 0;
  std::from_chars(name.data() + file_stem_.size() + 1, name.data() + name.size(), offset);
  return offset;
}

const std::optional<std::string>& TableDirectory::origin_of_file(std::string_view key) {
  std::string stem(stem_of_file(key));
  if (stem.starts_with("%5F")) stem.replace(0, 3, "_");
  const auto [entry, is_new] = origins_.try_emplace(stem);
  if (!is_new || stem.size() <= kIdentityHashChars || stem[stem.size() - kIdentityHashChars - 1] != '-') return entry->second;
  const auto text = store_.get(fmt::format("{}{}/{}.json", settings_.state_directory(), key_segment(context_.connector_key()), stem));
  if (const auto state = text ? Announcement::decode(*text) : std::nullopt) entry->second = state->origin;
  return entry->second;
}

bool TableDirectory::is_of_this_job(std::string_view key) {
  if (stem_of_file(key).ends_with(std::string_view(file_stem_).substr(file_stem_.size() - kIdentityHashChars))) return true;
  const std::optional<std::string>& origin = origin_of_file(key);
  return origin && (origin->empty() || origin->starts_with(job_ + '/'));
}

bool TableDirectory::is_of_predecessor(std::string_view key) {
  const std::string_view stem = stem_of_file(key);
  return stem.size() == file_stem_.size() && stem != file_stem_ &&
         file_stem_.starts_with(stem.substr(0, stem.size() - kIdentityHashChars)) && origin_of_file(key) == origin_;
}

std::string TableDirectory::state_key(std::string_view subject, std::string_view extension) const {
  return fmt::format("{}{}/{:.32}.{}", settings_.state_directory(), key_segment(context_.connector_key()), aws::sha256_hex(subject),
                     extension);
}

bool TableDirectory::claim(const NameTemplate::Input& input, JsonValue payload) {
  if (settings_.existing_files == ExistingFiles::kKeep) return false;
  const std::string directory = directory_of(input, payload);
  if (claimed_.contains(directory)) return false;
  const std::string key = state_key(directory, "claim");
  std::vector<std::string> others = data_files(directory);
  // Workers write only after the claim. If it is missing now, the listing has none of their files.
  if (store_.get(key) == job_) {
    claimed_.insert(directory);
    return others.empty();
  }
  // The job may have written files before `existing_files` was set.
  const bool has_own = std::erase_if(others, [&](const std::string& file) { return is_of_this_job(file); }) > 0;
  if (!others.empty() && settings_.existing_files == ExistingFiles::kFail) {
    const std::string root = settings_.directory.empty() ? "s3://" + settings_.bucket : settings_.directory;
    throw FatalError("s3.directory_not_empty",
                     fmt::format("{}/{} already has {} file(s), such as {}", root, directory, others.size(), others.front()),
                     {.hint = R"(choose another directory, or set existing_files to "replace" or "keep")"});
  }
  for (const std::string& file : others) store_.remove(file);
  store_.put(key, job_);
  claimed_.insert(directory);
  return !has_own;
}

// File names do not tell tables apart, so one table's snapshot would delete the other's.
void TableDirectory::check_single_table(const std::string& directory, const Record& record) {
  const cdc::TableInfo* table = tables_.read(record);
  if (table == nullptr) return;
  const std::string key = state_key(directory + file_stem_, "table");
  const std::optional<std::string> earlier = store_.get(key);
  if (!earlier) return store_.put(key, table->label());
  if (*earlier == table->label()) return;
  throw FatalError("s3.not_a_snapshot", fmt::format("the tables {} and {} share the directory {}", *earlier, table->label(), directory),
                   {.hint = "put {table} into path_template"});
}

bool TableDirectory::restart(const NameTemplate::Input& input) {
  const std::string directory = directory_of(input, {});
  check_single_table(directory, *input.record);
  bool is_empty = true;
  for (const std::string& file : data_files(directory)) {
    const std::optional<std::uint64_t> offset = own_offset(file);
    if (offset ? *offset < input.record->offset() : is_of_predecessor(file)) {
      store_.remove(file);
    } else {
      is_empty = false;
    }
  }
  return is_empty;
}

const std::string& TableDirectory::own_directory(const NameTemplate::Input& input, JsonValue payload) {
  path_.render(input, payload, rendered_);
  const cdc::TableInfo* table = tables_.read(*input.record);
  const Batch::Location& from = input.location;
  std::string name = fmt::format("{}/{}", from.stream, from.topic);
  // A reload's markers are in order only with the rows of their own partition.
  if (table != nullptr) name += fmt::format(" (table {}, partition {})", table->label(), from.partition);
  auto owner = owners_.find(rendered_);
  if (owner == owners_.end()) {
    const std::string key = state_key(rendered_, "owner");
    const std::optional<std::string> earlier = store_.get(key);
    if (!earlier) store_.put(key, name);
    owner = owners_.emplace(rendered_, earlier.value_or(name)).first;
  }
  if (owner->second == name) return rendered_;
  throw FatalError("s3.cannot_upsert", fmt::format("{} and {} share the directory {}", owner->second, name, rendered_),
                   {.hint = "put {stream} and {topic} into path_template, and give a tap's topics one partition"});
}

std::string TableDirectory::partition_suffix(std::uint32_t partition) const {
  return partition > 0 && origin_.ends_with(kRetryStream) ? fmt::format(".p{}", partition) : "";
}

bool TableDirectory::has_records_of(std::string_view key, const Batch::Location& partition) {
  if (own_offset(key) && !origin_.ends_with(kRetryStream)) return true;
  const std::string origin = origin_of_file(key).value_or("");
  if (origin.ends_with(kRetryStream)) {
    const std::string_view last = key.substr(key.rfind('-'));
    return partition.partition > 0 ? last.find(fmt::format(".p{}.", partition.partition)) != std::string_view::npos
                                   : last.find('.') == last.rfind('.');
  }
  // The hash differs after a restore, and after the topic was created again.
  std::string stem(stem_of_file(key));
  if (stem.starts_with("%5F")) stem.replace(0, 3, "_");
  stem.resize(stem.size() - kIdentityHashChars);
  return stem == fmt::format("{:.128}-{}-", key_segment(partition.topic), partition.partition) &&
         (origin.empty() || origin == fmt::format("{}/{}", job_, partition.stream));
}

TableDirectory::Files TableDirectory::files_of(const std::string& directory, const Batch::Location& partition) {
  Files files;
  for (std::string& file : data_files(directory)) {
    const bool is_of_job = is_of_this_job(file);
    const bool is_own = is_of_job && has_records_of(data_file_of(file), partition);
    files.has_others = files.has_others || !is_own;
    if (is_of_job) (is_own ? files.own : files.siblings).push_back(std::move(file));
  }
  return files;
}

bool TableDirectory::has_own_files(const NameTemplate::Input& input) {
  return std::ranges::any_of(data_files(directory_of(input, {})), [&](const std::string& file) { return own_offset(file).has_value(); });
}

}  // namespace sluice::s3

// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/selection/file_selection.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <fstream>
#include <sstream>
#include <tuple>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/os/file_descriptor.hpp>
#include <sluice/time/rfc3339.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/readers/selection/new_rows.hpp"
#include "connectors/lib/readers/selection/uploads.hpp"

namespace sluice::readers {
namespace {

constexpr std::size_t kSelectionNamesMax = 10;

// Keeps names that are not UTF-8 distinct.
std::string as_valid_name(std::string_view name) {
  std::string valid;
  while (!name.empty()) {
    const std::size_t size = utf8_character_bytes(name);
    valid += size == 0 ? fmt::format("%{:02X}", static_cast<unsigned char>(name.front())) : std::string(name.substr(0, size));
    name.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return valid;
}

std::string read_known_files(JsonValue arguments) {
  if (arguments["has_known"].as_bool() != true) return "[]";
  const std::string path = fmt::format("{}/known-files.json", arguments["directory"].text());
  std::ostringstream json;
  if (!(json << std::ifstream(path).rdbuf())) throw FatalError("load.refused", "cannot read " + path);
  return json.str();
}

void add_limited(std::vector<std::string>& texts, std::string text) {
  if (texts.size() < kSelectionNamesMax) texts.push_back(std::move(text));
}

// An editor renames the original to such a name, and then writes the corrected file. That is no rotation.
bool is_editors_backup(const SurveyInput& input) {
  const std::string& path = input.shown;
  return !input.is_matched && (has_temporary_name(path) || path.ends_with('~') || path.ends_with(".bak") || path.ends_with(".orig"));
}

}  // namespace

bool wants_rotated_files(std::string_view arguments) {
  JsonDocument document;
  const JsonValue given = document.parse(arguments);
  const std::string_view mode = given["files"]["mode"].text();
  return mode == "follow" || (mode == "new" && given["files"]["has_known"].as_bool() == true) || given["lists_versions"].as_bool() == true;
}

std::string list_versions(const std::vector<SurveyInput>& inputs) {
  ContentDigest digest;
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("uploads").begin_array();
  for (const SurveyInput& input : inputs) {
    if (is_skipped_upload(input)) {
      json.begin_object().key("file").raw(json_quoted(input.shown)).key("reason").string(input.unreadable).end_object();
    } else if (input.is_matched || unrotated_name(input.shown) != input.shown) {
      digest.add(fmt::format("{} {}\n", input.shown, input.stamp));
    }
  }
  json.end_array().key("digest").string(fmt::format("{:016x}", digest.value())).end_object();
  return out;
}

bool has_no_row_yet(const SurveyInput& input) {
  constexpr std::size_t kHeadBytes = 64 << 10;
  try {
    if (input.size > kHeadBytes || !input.may_grow || !input.may_grow() || is_compressed(input)) return false;
    const std::string text = content_at(input, 0, kHeadBytes);
    return format_extension(input.name).ends_with("sv") && std::max(std::ranges::count(text, '\n'), std::ranges::count(text, '\r')) < 2;
  } catch (const std::runtime_error&) {
    return false;
  }
}

FileSelection::FileSelection(JsonValue arguments, const SurveyRules& rules)
    : rules_(rules),
      mode_(!arguments.exists()                    ? Mode::kOff
            : arguments["mode"].text() == "follow" ? Mode::kFollow
            : arguments["mode"].text() == "new"    ? Mode::kNew
                                                   : Mode::kAll),
      upserts_(arguments["upserts"].as_bool() == true),
      file_column_(arguments["file_column"].text()),
      stored_column_(arguments["stored_column"].text()),
      directory_(arguments["directory"].text()),
      root_(arguments["root"].text()),
      origin_(arguments["origin"].text()),
      source_(arguments["source"].text()),
      known_(read_known_files(arguments)) {}

bool FileSelection::attempt(File& file, const std::function<void()>& work) {
  std::string fault;
  try {
    work();
    return true;
  } catch (Problem& problem) {
    if (problem.line > 0 && !file.copy.empty() && file.continued() != nullptr) problem.line += file.match.file->rows;
    fault = problem.to_json(file.input.shown);
  } catch (const std::runtime_error& error) {
    fault = Problem(0, error.what()).to_json(file.input.shown);
  }
  file.is_left_out = file.is_held = true;
  if ((mode_ != Mode::kFollow || is_all_or_nothing_) && problem_.empty()) problem_ = fault;
  add_limited(held_, std::move(fault));
  held_logs_.insert(unrotated_name(file.path));
  first_held_ = std::min(first_held_, file.rank);
  return false;
}

void FileSelection::add_note(std::string text) {
  add_limited(notes_, std::move(text));
}

void FileSelection::reload(File& file, std::string_view reason) {
  file.is_reloaded = is_all_or_nothing_ = true;
  add_note(fmt::format("{} is loaded again, because {}.", file.name, reason));
}

// The rows of an upsert must arrive in order. A held file may be a rotation whose entry another generation would replace.
bool FileSelection::must_wait(const File& file) const {
  return (upserts_ && first_held_ < file.rank) || held_logs_.contains(unrotated_name(file.path));
}

void FileSelection::match_by_path(File& file) {
  KnownFile* const own = known_.at(file.path);
  if (own == nullptr || (!file.input.is_matched && own->source != source_)) return;
  file.match = KnownFiles::claim(file.input, {own}, mode_ == Mode::kFollow);
}

bool FileSelection::is_copy_of_other(const File& file) const {
  const std::string_view path = file.path;
  const std::string_view plain = compression_of_name(path) == Compression::kNone ? path : path.substr(0, path.rfind('.'));
  return std::ranges::any_of(std::array{plain, unrotated_name(path)}, [&](std::string_view name) {
    const auto other = by_path_.find(name);
    if (name == path || other == by_path_.end() || other->second->is_left_out) return false;
    // Most generations differ within their first rows.
    constexpr std::size_t kHeadBytes = 4096;
    if (!content_at(other->second->input, 0, kHeadBytes).starts_with(content_at(file.input, 0, kHeadBytes))) return false;
    const ContentDigest digest = digest_of_start(file.input, UINT64_MAX);
    return digest_of_start(other->second->input, digest.size()).value() == digest.value();
  });
}

void FileSelection::match_by_content(File& file) {
  std::vector<KnownFile*> related = known_.related(file.input, file.path, file.name);
  bool may_be_new = true;
  if (!file.input.is_matched) {
    const auto is_same_log = [&](const KnownFile* known) { return unrotated_name(known->path) == unrotated_name(file.path); };
    std::erase_if(related, [&](const KnownFile* known) {
      return known->source != source_ || (known->identity != file.input.identity && !is_same_log(known));
    });
    // A generation may have come and gone between two loads. Older ones were there before the first.
    const auto is_older = [&](const KnownFile* known) { return known->modified_us < file.input.modified_us; };
    may_be_new = unrotated_name(file.path) != file.path && std::ranges::all_of(related, is_older);
    file.is_left_out = std::ranges::all_of(related, [&](const KnownFile* known) { return known->modified_us > file.input.modified_us; });
    if (file.is_left_out) return;
  }
  file.is_left_out = skips_known() && !file.input.is_object() && is_copy_of_other(file);
  if (file.is_left_out) return;
  file.match = KnownFiles::claim(file.input, std::move(related), /*trusts_start=*/false);
  file.is_left_out = file.match.file == nullptr && !may_be_new;
}

void FileSelection::match_by_new_place(File& file) {
  const std::vector<KnownFile*> above = known_.above(file.path);
  file.match = KnownFiles::claim(file.input, above, /*trusts_start=*/false);
  if (file.match.file != nullptr) return;
  const std::vector<KnownFile*> repacked = known_.repacked_as(file.input, file.path);
  if (const auto gone = std::ranges::find(repacked, false, &KnownFile::is_claimed); gone != repacked.end()) {
    (*gone)->is_claimed = true;
    file.match.file = *gone;
    return;
  }
  // An archiving script deletes the original only after it has written the copy.
  file.is_left_out = skips_known() && std::ranges::any_of(repacked, [&](const KnownFile* known) {
                       const auto original = by_path_.find(known->path);
                       return original != by_path_.end() && original->second->match.file == known && std::ranges::count(above, known) > 0;
                     });
}

std::optional<SurveyInput> FileSelection::part_to_load(File& file) {
  if (file.is_emptied) {
    if (!file.earlier.empty()) file.loaded.emplace();
    return std::nullopt;
  }
  if (skips_known()) {
    if (file.match.file != nullptr && !file.match.grown && !file.is_reloaded) return std::nullopt;
    // A header alone may have shown the wrong layout.
    const FileMatch start = file.continued() != nullptr ? file.match : FileMatch();
    const bool may_grow =
        file.input.may_grow && file.input.may_grow() && !is_compressed(file.input) && content_at(file.input, 0, 4) != "PAR1";
    if (may_grow || start.grown) {
      const std::string copy = fmt::format("{}/new-rows/{}/{}", directory_, &file - files_.data(),
                                           without_directory(std::string(unrotated_name(file.input.name))));
      NewRows rows = copy_new_rows(file.input, start, may_grow, rules_, copy);
      file.has_rest = rows.has_rest;
      if (!rows.input && is_all_or_nothing_ && (file.replaced_with != nullptr || file.is_reloaded))
        throw Problem(0, "it is still being written, and other files must be loaded with it");
      if (!rows.input) return std::nullopt;
      file.copy = rows.input->name;
      file.loaded = KnownFile{.bytes = rows.digest.size(), .digest = rows.digest.value(), .checkpoint = rows.digest.previous()};
      return std::move(rows.input);
    }
  }
  SurveyInput input = file.input;
  // The survey may read a file several times, or only in part.
  input.on_content = [&file](std::uint64_t offset, std::string_view chunk) {
    if (!file.digest || offset != file.digest->size()) return;
    file.digest->add(chunk);
    file.is_hashed = chunk.empty();
  };
  return input;
}

std::string FileSelection::name_below_root(const std::string& path) const {
  return as_valid_name(path.starts_with(root_) ? path.substr(root_.size()) : without_directory(path));
}

void FileSelection::add_files(std::vector<SurveyInput> inputs, const std::stop_token& stop) {
  for (SurveyInput& input : inputs) {
    std::string name = name_below_root(input.shown);
    if (is_skipped_upload(input)) add_limited(uploads_, name);
    if (is_skipped_upload(input) || is_editors_backup(input)) continue;
    if (mode_ != Mode::kFollow && !input.is_matched) {
      if (unrotated_name(input.shown) != input.shown) rotations_.push_back(std::move(input));
      continue;
    }
    std::string path = as_valid_name(input.is_object() || input.is_unpacked ? input.shown : input.name);
    if (!origin_.empty()) path = input.is_unpacked ? fmt::format("{}/{}", origin_, name.substr(name.find('/') + 1)) : origin_;
    input.read = [stop, read = std::move(input.read)](std::uint64_t offset, std::uint64_t limit) {
      if (stop.stop_requested()) throw CancelledError();
      return read(offset, limit);
    };
    files_.push_back({.input = std::move(input), .path = std::move(path), .name = std::move(name), .number = files_.size()});
  }
  if (skips_known()) add_emptied_files();
  // The generations of a log come before the log itself. The sheets of a workbook keep their order.
  std::ranges::sort(files_, {}, [](const File& file) {
    const std::string_view shown = file.input.shown;
    const std::string_view log = file.input.sheet ? shown.substr(0, shown.rfind('/')) : unrotated_name(shown);
    return std::tuple(log, log == shown, file.input.is_unpacked ? 0 : file.input.modified_us, file.number);
  });
  for (const File& file : files_) by_path_.emplace(file.path, &file);
}

void FileSelection::match_files() {
  const auto pass = [&](void (FileSelection::*match)(File&), bool (*applies)(const SurveyInput&)) {
    for (File& file : files_) {
      if (file.is_unknown() && !file.is_emptied && applies(file.input)) attempt(file, [&] { (this->*match)(file); });
    }
  };
  pass(&FileSelection::match_by_path, [](const SurveyInput&) { return true; });
  pass(&FileSelection::match_by_content, [](const SurveyInput&) { return true; });
  pass(&FileSelection::match_by_new_place, [](const SurveyInput& input) { return input.is_matched; });
  pass(&FileSelection::match_sheet, [](const SurveyInput& input) { return input.sheet != nullptr; });
  complete_released_entries();
  for (File& file : files_) file.is_reloaded = !skips_known();
  if (!skips_known()) return;
  for (File& file : files_) {
    if (file.is_unknown()) attempt(file, [&] { check_not_rotated(file); });
  }
  find_changed_files();
  plan_changes();
}

void FileSelection::order_files() {
  for (File& file : files_) order_.push_back(&file);
  if (upserts_) order_upsert();
  first_held_ = SIZE_MAX;
  for (std::size_t rank = 0; rank < order_.size(); ++rank) {
    order_[rank]->rank = rank;
    if (order_[rank]->is_held) first_held_ = std::min(first_held_, rank);
  }
}

std::vector<SurveyInput> FileSelection::select(std::vector<SurveyInput> inputs, const std::stop_token& stop) {
  add_files(std::move(inputs), stop);
  match_files();
  order_files();
  const bool keeps_order = upserts_ && skips_known();
  const auto changed = std::ranges::find_if(files_, [](const File& file) { return file.replaced_with != nullptr; });
  const File* const replacing = changed != files_.end() ? changed->replaced_with : nullptr;
  std::vector<SurveyInput> parts;
  for (File* const file : order_) {
    std::optional<SurveyInput> part;
    if (!problem_.empty()) return {};
    if (keeps_order) reload_for_upsert(*file, replacing);
    if (file->is_left_out || must_wait(*file) || !attempt(*file, [&] { part = part_to_load(*file); }) || !part) continue;
    parts.push_back(*std::move(part));
    selected_.push_back(file);
    if (keeps_order) note_if_oldest(*file);
  }
  if (is_all_or_nothing_ && problem_.empty() && !held_.empty()) problem_ = held_.front();
  if (keeps_order && problem_.empty()) check_newer_files_remain(replacing);
  return parts;
}

void FileSelection::add(std::size_t index, const std::function<SurveyedFile(std::uint32_t header_line)>& survey) {
  File& file = *selected_.at(index);
  const auto header_line = static_cast<std::uint32_t>(file.continued() != nullptr ? file.continued()->top_lines : 0);
  SurveyedFile surveyed;
  if (mode_ != Mode::kOff && file.copy.empty()) file.digest.emplace();
  if (must_wait(file) || !attempt(file, [&] { surveyed = survey(header_line); })) {
    file.loaded.reset();
  } else if (mode_ != Mode::kOff && !attempt(file, [&] { record(file, surveyed); })) {
    // The plan has the file's columns and rows by now.
    problem_ = held_.back();
  }
  file.digest.reset();
}

void FileSelection::record(File& file, const SurveyedFile& surveyed) {
  if (!surveyed.is_tabular) return file.loaded.reset();
  const FileLayout& layout = surveyed.layout;
  const KnownFile* const start = file.continued();
  if (start != nullptr && start->top_lines != layout.csv.top_lines) {
    throw Problem(0, "its new rows suggest another header than its first ones",
                  {{"the header is as before", {fmt::format("csv.header_line={}", start->top_lines)}}});
  }
  if (file.copy.empty()) {
    ContentDigest& digest = *file.digest;
    if (layout.format == FileFormat::kParquet && file.input.is_object()) {
      // The survey has downloaded only the footer.
      (digest = {}).add(file.input.stamp);
    } else if (!file.is_hashed) {
      digest = digest_of_start(file.input, UINT64_MAX);
    }
    file.loaded = KnownFile{.bytes = digest.size(), .digest = digest.value(), .checkpoint = digest.previous()};
  }
  file.loaded->rows = surveyed.rows + (start != nullptr ? start->rows : 0);
  file.loaded->format = start != nullptr ? start->format : layout.format;
  file.loaded->top_lines = layout.csv.top_lines;
}

KnownFile FileSelection::entry_for(const File& file, KnownFile entry) const {
  entry.path = file.path;
  entry.source = source_;
  entry.stamp = file.has_rest ? "" : file.input.stamp;
  entry.identity = file.input.identity;
  entry.stored_bytes = file.input.size;
  entry.modified_us = file.input.modified_us;
  entry.first_name = file.position();
  if (file.loaded && !file.is_emptied) entry.labels = labels_after_load(file);
  return entry;
}

std::vector<std::uint64_t> FileSelection::replaced_entries(const File& file, std::vector<std::string>& retired) const {
  std::vector<std::uint64_t> numbers;
  const auto replace = [&](const KnownFile& entry, bool leaves_rows) {
    numbers.push_back(entry.entry);
    const auto is_retired = [&](const std::string& label) { return known_.is_retired(label); };
    if (!leaves_rows || entry.rows == 0 || std::ranges::all_of(entry.labels.names, is_retired)) return;
    const KnownFile rest{
        .path = entry.path, .rows = entry.rows, .digest = entry.digest, .loaded_at = entry.loaded_at, .labels = entry.labels};
    retired.push_back(rest.to_json({}));
  };
  if (file.match.file != nullptr) replace(*file.match.file, /*leaves_rows=*/!skips_known() && !upserts_);
  for (const KnownFile* const entry : file.earlier) replace(*entry, /*leaves_rows=*/file.replaced_with == nullptr);
  if (const KnownFile* const own = known_.at(file.path); own != nullptr && !own->is_claimed) replace(*own, /*leaves_rows=*/true);
  return numbers;
}

void FileSelection::write_list(const Conventions& conventions) const {
  const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  const std::string loaded_at = us_to_rfc3339(std::chrono::microseconds(now.time_since_epoch()).count()).substr(0, 19) + "Z";
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("inputs").begin_array();
  std::vector<std::string> entries;
  bool amends = false;
  for (const File* const ordered : order_) {
    const File& file = *ordered;
    const KnownFile* const known = file.match.file;
    const bool has_moved = known != nullptr && !file.match.grown && (known->path != file.path || known->stamp != file.input.stamp);
    if (!file.loaded && !has_moved) continue;
    KnownFile entry = entry_for(file, file.loaded ? *file.loaded : *known);
    entry.date_orders = std::has_single_bit(conventions.date_orders) ? conventions.date_orders : 0;
    if (conventions.has_decimal_point != conventions.has_decimal_comma) entry.decimal_separator = conventions.has_decimal_point ? '.' : ',';
    const std::vector<std::uint64_t> replaces = replaced_entries(file, entries);
    // Another SOURCE may have a mere copy, whose original must keep its entry.
    amends = amends || (known != nullptr ? known->path != file.path && known->source == source_ : !file.entries().empty());
    if (file.loaded) entry.loaded_at = loaded_at;
    if (file.loaded && !file.is_emptied) {
      const bool is_copy = !file.copy.empty();
      json.begin_object().key("name").string(base64_encode(is_copy ? file.copy : file.input.name));
      json.key("path").string(base64_encode(is_copy ? file.copy : file.input.path)).key("shown").raw(json_quoted(file.input.shown));
      json.key("label").raw(json_quoted(file.name)).key("stamp").raw(json_quoted(is_copy ? "" : file.input.stamp));
      json.key("skipped_lines").number(file.continued() != nullptr ? known->rows : 0).end_object();
    }
    entries.push_back(entry.to_json(replaces));
  }
  json.end_array().key("entries").begin_array();
  for (const std::string& entry : entries) json.raw(entry);
  json.end_array().key("amends").boolean(amends && skips_known()).key("file_column").raw(json_quoted(stored_column_));
  json.key("deletions").raw(deletions_json()).end_object();
  const std::string path = directory_ + "/loaded-files.json";
  // An action must not overwrite a file that its caller names.
  const FileDescriptor list(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!list || ::write(list.get(), out.data(), out.size()) != std::ssize(out)) throw FatalError("load.refused", "cannot write " + path);
}

std::string FileSelection::finish(Conventions& conventions) {
  if (mode_ == Mode::kOff) return "";
  if (const KnownFile* const earlier = known_.newest(); earlier != nullptr && skips_known()) {
    if (conventions.date_orders == kAnyOrder && earlier->date_orders != 0) conventions.date_orders = earlier->date_orders;
    if (!conventions.has_decimal_point && !conventions.has_decimal_comma) {
      conventions.has_decimal_point = earlier->decimal_separator == '.';
      conventions.has_decimal_comma = earlier->decimal_separator == ',';
    }
  }
  write_list(conventions);
  std::vector<std::string> repeated;
  std::vector<std::string> unfinished;
  std::vector<std::string> emptied;
  std::size_t known = 0;
  std::size_t loaded = 0;
  for (const File& file : files_) {
    const KnownFile* const earlier = file.match.file;
    if (file.loaded) ++loaded;
    if (file.loaded && file.loaded->rows == 0 && file.replaced_with != nullptr) add_limited(emptied, file.name);
    if (file.has_rest) add_limited(unfinished, file.name);
    if (earlier == nullptr || !file.input.is_matched || (skips_known() ? file.loaded.has_value() : earlier->rows == 0)) continue;
    ++known;
    if (!skips_known()) add_limited(repeated, file.name);
    const bool is_other_file = earlier->path != file.path && earlier->identity != file.input.identity;
    if (skips_known() && is_other_file && unrotated_name(earlier->path) != unrotated_name(file.path))
      add_limited(notes_, fmt::format("{} is skipped, because it has the same rows as {}.", file.name, earlier->path));
  }
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("loaded").number(loaded).key("known").number(known).key("repeated").raw(json_list(repeated));
  json.key("uploads").raw(json_list(uploads_)).key("emptied").raw(json_list(emptied));
  json.key("unfinished").raw(json_list(unfinished)).key("notes").raw(json_list(notes_)).key("held").begin_array();
  for (const std::string& problem : held_) json.raw(problem);
  json.end_array().end_object();
  return out;
}

}  // namespace sluice::readers

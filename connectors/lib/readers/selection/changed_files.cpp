// SPDX-License-Identifier: Apache-2.0
// FileSelection for a file whose content differs from its entry. docs/internals/copy.md gives the rules.
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include <sluice/json_writer.hpp>

#include "connectors/lib/readers/selection/file_selection.hpp"
#include "connectors/lib/readers/selection/new_rows.hpp"

namespace sluice::readers {
namespace {

constexpr const char* kChangedFileCures =
    "To update its rows by key, pass --upsert. To add all of them, load this file alone with --append";

std::string_view workbook_part(std::string_view key) {
  return key.substr(0, key.rfind('/') + 1);
}

// The path of a sheet ends with its range if the command names several. No sheet's name has a colon.
std::string_view without_range(std::string_view path) {
  const std::size_t mark = path.rfind('!');
  return mark != std::string_view::npos && path.find(':', std::max(mark, path.rfind('/'))) != std::string_view::npos ? path.substr(0, mark)
                                                                                                                     : path;
}

// Whether the sheet's workbook is as it was when the sheet of `entry` was unpacked, which is that entry's time.
bool is_workbook_untouched(const SurveyInput& sheet, const KnownFile& entry, bool has_moved = false) {
  if (workbook_part(sheet.identity) != workbook_part(entry.identity)) return false;
  struct stat facts{};
  std::string path = sheet.shown;
  while (::stat(path.c_str(), &facts) != 0 && path.find('/') != std::string::npos) path.resize(path.rfind('/'));
  // A move also sets the change time.
  const timespec changed = has_moved ? facts.st_mtim : facts.st_ctim;
  return S_ISREG(facts.st_mode) && (changed.tv_sec * 1'000'000) + (changed.tv_nsec / 1000) < entry.modified_us;
}

}  // namespace

std::vector<KnownFile*> FileSelection::File::entries() const {
  std::vector<KnownFile*> all = match.file != nullptr ? std::vector{match.file} : earlier;
  std::erase_if(all, [](const KnownFile* entry) { return entry->rows == 0; });
  return all;
}

// A source lists no file without bytes.
void FileSelection::add_emptied_files() {
  std::set<std::string> paths;
  for (const File& file : files_) paths.insert(file.path);
  for (const KnownFile& entry : known_.all()) {
    if (entry.identity.empty() || !origin_.empty() || entry.rows == 0 || entry.source != source_ || paths.contains(entry.path)) continue;
    struct stat facts{};
    const bool is_emptied = workbook_part(entry.identity).empty()
                                ? ::stat(entry.path.c_str(), &facts) == 0 && S_ISREG(facts.st_mode) && facts.st_size == 0
                                : rules_.options.list && rules_.options.list->has_lost(without_range(entry.path));
    if (!is_emptied) continue;
    paths.insert(entry.path);
    files_.push_back({.input = {.name = entry.path, .shown = entry.path},
                      .path = entry.path,
                      .name = name_below_root(entry.path),
                      .number = files_.size(),
                      .is_emptied = true});
  }
}

void FileSelection::complete_released_entries() {
  for (KnownFile& entry : known_.all()) {
    if (!entry.first_name.empty()) continue;
    const auto file = by_path_.find(entry.path);
    const std::string name = file != by_path_.end() ? file->second->name : name_below_root(entry.path);
    entry.labels.names = {name};
    entry.first_name = file != by_path_.end() ? file->second->own_position() : std::string(unrotated_name(name));
  }
}

std::vector<KnownFile*> FileSelection::lost_sheets(const File& file) const {
  if (!file.input.sheet) return {};
  const std::vector<std::string>& unchosen = file.input.sheet->unchosen;
  std::vector<KnownFile*> entries = known_.of_workbook(file.input, file.path);
  std::erase_if(entries, [&](const KnownFile* entry) {
    const auto successor = by_path_.find(entry->path);
    if (entry->is_claimed || (successor != by_path_.end() && !successor->second->is_emptied)) return true;
    if (without_range(entry->path) == without_range(file.path)) return false;
    return std::ranges::count(unchosen, without_directory(std::string(without_range(entry->path)))) > 0 ||
           is_workbook_untouched(file.input, *entry);
  });
  return entries;
}

void FileSelection::match_sheet(File& file) {
  const std::vector<KnownFile*> same = known_.with_identity(file.input);
  KnownFile* const own = same.empty() ? nullptr : same.front();
  const bool is_released = own != nullptr && !own->is_claimed && own->first_name.empty();
  if (!is_released || file.input.sheet->has_chosen_range || !is_workbook_untouched(file.input, *own, own->path != file.path)) {
    file.match = KnownFiles::claim(file.input, lost_sheets(file), /*trusts_start=*/false);
    return;
  }
  // An earlier release has made another text of the same cells.
  const ContentDigest digest = digest_of_start(file.input, UINT64_MAX);
  own->bytes = digest.size();
  own->digest = digest.value();
  own->checkpoint = digest.previous();
  own->is_claimed = true;
  file.match.file = own;
}

void FileSelection::check_not_rotated(const File& file) {
  KnownFile* const own = known_.at(file.path);
  if (own == nullptr || own->is_claimed || own->rows == 0) return;
  for (const SurveyInput& rotation : rotations_) {
    if (unrotated_name(rotation.shown) != file.input.shown && rotation.identity != own->identity) continue;
    if (KnownFiles::claim(rotation, {own}, /*trusts_start=*/false).file == nullptr) continue;
    if (upserts_ || file.is_emptied) return;
    throw Problem(0, fmt::format("it has changed since it was loaded at {}, and {} has its earlier rows. If that is a rotation, name both "
                                 "files or their directory, or pass --follow. If it is a backup, move it away",
                                 own->loaded_at, without_directory(rotation.shown)));
  }
}

void FileSelection::check_not_archived(const File& file) {
  if (!file.input.sheet || !file.earlier.empty()) return;
  // A sheet's identity ends with its path in the outermost file.
  if (std::ranges::count(file.input.identity, '/') < 2) return;
  for (const KnownFile* const entry : known_.above(file.path)) {
    if (entry->is_claimed || entry->rows == 0 || entry->labels.count != RowLabels::Count::kAssumed) continue;
    throw Problem(0,
                  fmt::format("it may be {}, which was loaded at {}. If so, move the archive out of the source. If not, load the archive "
                              "alone with --append",
                              entry->path, entry->loaded_at));
  }
}

// The evidence gets weaker with each pass, so all files take the stronger one first.
void FileSelection::find_changed_files() {
  const auto claim = [&](bool adds, const auto& candidates) {
    for (File& file : files_) {
      if (!file.is_unknown() || !file.input.is_matched || (!adds && !file.earlier.empty())) continue;
      for (KnownFile* const entry : candidates(file)) {
        if (entry != nullptr && !std::exchange(entry->is_claimed, true)) file.earlier.push_back(entry);
      }
    }
  };
  claim(/*adds=*/false, [&](const File& file) { return std::vector{known_.at(file.path)}; });
  claim(/*adds=*/false, [&](const File& file) { return known_.with_identity(file.input); });
  claim(/*adds=*/true, [&](const File& file) { return lost_sheets(file); });
  for (File& file : files_) {
    if (file.is_unknown()) attempt(file, [&] { check_not_archived(file); });
  }
}

bool FileSelection::has_labels(const KnownFile& entry) const {
  if (stored_column_.empty()) return false;
  return entry.labels.count == RowLabels::Count::kAssumed ? !upserts_ : entry.labels.column == file_column_;
}

// Rows are deleted by their label, so the files that have shared a name are replaced together.
std::string FileSelection::replace_rows_of(File& changed, const Labelled& labelled) {
  std::vector<File*> group{&changed};
  std::set<const File*> members{&changed};
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < group.size(); ++i) {
    for (const KnownFile* const entry : group[i]->entries()) {
      if (!has_labels(*entry) && file_column_.empty() && !entry->labels.column.empty())
        return fmt::format(". To replace its rows, pass --file-column {}", entry->labels.column);
      if (!has_labels(*entry)) {
        return ", and the table does not tell which rows came from it. To let a changed file replace its rows, load all files once "
               "with --replace, and always pass --file-column NAME";
      }
      for (const std::string& label : entry->labels.names) {
        if (!seen.insert(label).second) continue;
        bool is_complete = !known_.is_retired(label);
        for (auto [each, end] = labelled.equal_range(label); is_complete && each != end; ++each) {
          File* const owner = each->second;
          is_complete = owner != nullptr && !owner->is_left_out && owner->input.is_matched;
          if (is_complete && members.insert(owner).second) group.push_back(owner);
        }
        if (is_complete) continue;
        return fmt::format(
            ", and its rows have the same file name, {}, as those of a file that the source no longer has. To start over, load all "
            "files with --replace",
            label);
      }
    }
  }
  for (File* const file : group) {
    file->replaced_with = &changed;
    if (file->match.file != nullptr) reload(*file, fmt::format("its rows have the same file name as those of {}", changed.name));
  }
  is_all_or_nothing_ = is_all_or_nothing_ || group.size() > 1;
  return "";
}

void FileSelection::plan_change(File& file, const Labelled& labelled) {
  const bool has_cut_row = file.continued() != nullptr && continues_last_row(file.input, *file.match.file);
  if (has_cut_row) file.earlier = {std::exchange(file.match, {}).file};
  if (file.match.file != nullptr || file.entries().empty()) return;
  const KnownFile& entry = *file.entries().front();
  const std::string obstacle = file.replaced_with != nullptr ? "" : replace_rows_of(file, labelled);
  if (obstacle.empty()) {
    add_note(fmt::format("{} has changed since it was loaded at {}, so it replaces its rows.", file.name, entry.loaded_at));
  } else if (has_cut_row) {
    throw Problem(entry.top_lines + entry.rows,
                  "the row was loaded without a line end, and has grown since; load all files again with --replace");
  } else if (upserts_) {
    add_note(fmt::format("{} has changed since it was loaded at {}, so all its rows are loaded. Rows that it no longer has stay.",
                         file.name, entry.loaded_at));
  } else {
    throw Problem(0, fmt::format("it has changed since it was loaded at {}{}. {}", entry.loaded_at, obstacle, kChangedFileCures));
  }
}

void FileSelection::plan_changes() {
  std::map<const KnownFile*, File*> owners;
  for (File& file : files_) {
    for (const KnownFile* const entry : file.entries()) owners.emplace(entry, &file);
  }
  Labelled labelled;
  for (const KnownFile& entry : known_.all()) {
    if (entry.rows == 0) continue;
    for (const std::string& label : entry.labels.names) labelled.emplace(label, owners[&entry]);
  }
  for (File& file : files_) {
    if (!file.is_left_out) attempt(file, [&] { plan_change(file, labelled); });
  }
}

RowLabels FileSelection::labels_after_load(const File& file) const {
  using enum RowLabels::Count;
  RowLabels labels{.column = file_column_, .count = upserts_ || rules_.keeps_bad_rows ? kAtMost : kExact};
  if (!file_column_.empty()) labels.names.insert(file.name);
  const KnownFile* const kept = upserts_ && file.replaced_with == nullptr ? file.match.file : file.continued();
  if (kept == nullptr) return labels;
  labels.names.insert(kept->labels.names.begin(), kept->labels.names.end());
  if (file.continued() == nullptr) return labels;
  labels.count = kept->labels.count == kAssumed ? kAssumed : std::max(labels.count, kept->labels.count);
  if (kept->labels.column != labels.column) labels.column.clear();
  return labels;
}

std::string FileSelection::deletions_json() const {
  struct Deletion {
    std::set<std::string> labels;
    std::uint64_t rows_min = 0;
    std::uint64_t rows_max = 0;
  };
  std::map<const File*, Deletion> deletions;
  for (const File& file : files_) {
    if (file.replaced_with == nullptr || !file.loaded) continue;
    Deletion& deletion = deletions[file.replaced_with];
    for (const KnownFile* const entry : file.entries()) {
      deletion.labels.insert(entry->labels.names.begin(), entry->labels.names.end());
      deletion.rows_min += upserts_ || entry->labels.count == RowLabels::Count::kAtMost ? 0 : entry->rows;
      deletion.rows_max += entry->rows;
    }
  }
  std::string out;
  JsonWriter json(out);
  json.begin_array();
  for (const auto& [file, deletion] : deletions) {
    json.begin_object().key("file").raw(json_quoted(file->name));
    json.key("labels").raw(json_list({deletion.labels.begin(), deletion.labels.end()}));
    json.key("rows_min").number(deletion.rows_min).key("rows_max").number(deletion.rows_max).end_object();
  }
  json.end_array();
  return out;
}

}  // namespace sluice::readers

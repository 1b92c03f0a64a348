// SPDX-License-Identifier: Apache-2.0
// FileSelection for an upsert, in which the row of the file with the last name wins, whenever the files arrive.
#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/readers/plan/spellings.hpp"
#include "connectors/lib/readers/selection/file_selection.hpp"

namespace sluice::readers {
namespace {

// Removes the digits at the start of `name`, and returns them without leading zeros.
std::string_view take_name_number(std::string_view& name) {
  const std::string_view digits = name.substr(0, name.find_first_not_of("0123456789"));
  name.remove_prefix(digits.size());
  return digits.substr(std::min(digits.find_first_not_of('0'), digits.size()));
}

// Compares bytes, except that a run of digits counts as a number: "day-9.csv" precedes "day-10.csv".
bool name_precedes(std::string_view one, std::string_view other) {
  while (!one.empty() && !other.empty()) {
    if (is_ascii_digit(one.front()) && is_ascii_digit(other.front())) {
      const std::string_view first = take_name_number(one);
      const std::string_view second = take_name_number(other);
      if (first != second) return first.size() != second.size() ? first.size() < second.size() : first < second;
    } else if (one.front() != other.front()) {
      return one < other;
    } else {
      one.remove_prefix(1);
      other.remove_prefix(1);
    }
  }
  return !other.empty();
}

// Removes the leading directories that can be neither a date nor an archive, such as "done/".
std::string_view without_plain_directories(std::string_view name) {
  return name.substr(name.rfind('/', name.find_first_of("0123456789.")) + 1);
}

// The name from its first digit on. It compares files of different series: "us-03-01.csv" is older than "eu-03-02.csv".
std::string_view numbered_part(std::string_view name) {
  return name.substr(std::min(name.find_first_of("0123456789"), name.size()));
}

std::string_view directory_of_entry(std::string_view path) {
  return path.substr(0, path.rfind('/') + 1);
}

}  // namespace

std::string FileSelection::File::own_position() const {
  return input.sheet ? name.substr(0, name.rfind('/')) : std::string(unrotated_name(name));
}

// A file keeps its position when it is archived, but not when it gets another name.
std::string FileSelection::File::position() const {
  const KnownFile* const entry = match.file != nullptr ? match.file : earlier.empty() ? nullptr : earlier.front();
  const std::string own = own_position();
  return entry != nullptr && keeps_name(entry->first_name, own) ? entry->first_name : own;
}

bool FileSelection::precedes(std::string_view one, std::string_view other) const {
  if (!ignores_directories_) return name_precedes(one, other);
  return name_precedes(without_plain_directories(one), without_plain_directories(other));
}

void FileSelection::order_upsert() {
  std::vector<std::string> positions;
  positions.reserve(files_.size() + known_.all().size());
  // Files arrive at the top, so the subdirectories hold archived ones, which were there before their first load.
  ignores_directories_ = skips_known();
  for (const File& file : files_) {
    const std::string& position = positions.emplace_back(file.position());
    const bool has_arrived = file.is_unknown() || file.match.grown;
    if (has_arrived && without_plain_directories(position) != position) ignores_directories_ = false;
  }
  for (const KnownFile& entry : known_.all()) {
    if (!entry.is_claimed && entry.source == source_) positions.push_back(entry.first_name);
  }
  name_dates_ = NameDates(positions);
  for (std::size_t i = 0; i < files_.size(); ++i) files_[i].sortable_position = name_dates_.sortable(positions[i]);
  std::ranges::sort(order_, [&](const File* one, const File* other) {
    return one < other ? !precedes(other->sortable_position, one->sortable_position)
                       : precedes(one->sortable_position, other->sortable_position);
  });
}

void FileSelection::note_if_oldest(const File& file) {
  if (oldest_.empty() || name_precedes(numbered_part(file.sortable_position), numbered_part(oldest_.back()->sortable_position)))
    oldest_.push_back(&file);
}

// A key that a correction has removed gets the row of an older file, so that correction needs all files.
void FileSelection::reload_for_upsert(File& file, const File* replacing) {
  if (file.match.file == nullptr || file.match.file->rows == 0 || file.is_reloaded) return;
  if (replacing != nullptr) return reload(file, fmt::format("the correction of {} may have removed some of its keys", replacing->name));
  if (selected_.empty()) return;
  const std::string& position = file.sortable_position;
  const auto is_older = [&](const File* other) {
    const std::string& theirs = other->sortable_position;
    return precedes(theirs, position) && !name_precedes(numbered_part(position), numbered_part(theirs));
  };
  const auto older = std::ranges::find_if(oldest_, is_older);
  // The sheets of a workbook and the generations of a log have one position, and are in order.
  if (older == oldest_.end() && selected_.back()->own_position() != file.own_position()) return;
  reload(file, fmt::format("it comes after {}, so its rows win", (older != oldest_.end() ? *older : selected_.back())->name));
}

void FileSelection::check_newer_files_remain(const File* replacing) {
  for (const File* const file : oldest_) {
    const std::string& position = file->sortable_position;
    const std::string_view numbers = numbered_part(position);
    for (const KnownFile& entry : known_.all()) {
      const bool is_of_source = entry.source == source_ || directory_of_entry(entry.path) == directory_of_entry(file->path);
      if (entry.is_claimed || entry.rows == 0 || !is_of_source) continue;
      const std::string theirs = name_dates_.sortable(entry.first_name);
      if (!precedes(position, theirs)) continue;
      // Neither another series' file of the same day nor a purged generation of a log is newer.
      if (!numbers.empty() && !name_precedes(numbers, numbered_part(theirs))) continue;
      if (const std::string_view log = unrotated_name(entry.path); log != entry.path && by_path_.contains(log)) continue;
      const std::string text = fmt::format(
          "loading it could overwrite rows of {0}, whose name comes after {1} and which the source no longer has. Put {0} back. Or, to "
          "let this file's rows win, load it alone with --upsert and without --new-files or --follow",
          entry.first_name, file->name);
      problem_ = Problem(0, text).to_json((replacing != nullptr ? replacing : file)->input.shown);
      return;
    }
  }
}

}  // namespace sluice::readers

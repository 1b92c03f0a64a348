// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/earlier_tables.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include <sluice/values/storage.hpp>

#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/earlier_loads.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/input_tables.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/table_name.hpp"

namespace sluice::app {
namespace {

// Whether the command leaves the names of the tables to Sluice, and loads them now.
bool has_free_table_names(const CopyJob& job) {
  const auto names_table = [](const std::string& setting) { return setting.starts_with("table="); };
  const CopyOptions& options = job.options;
  return !options.one_table && !job.source.shown.ends_with("/**") && setting_against_plan(job).empty() && job.file_format.empty() &&
         options.save.empty() && std::ranges::none_of(options.destination_settings, names_table);
}

// The columns of the table that an input would have.
std::vector<std::string> columns_from_input(const TableFacts& table, const CopyOptions& options) {
  std::vector<std::string> names;
  for (const ColumnFacts& column : table.columns) {
    const bool is_added = column.name.starts_with(values::kOriginalPrefix) || table_key(column.name) == table_key(options.file_column);
    if (!column.generated && !is_added) names.push_back(column.name);
  }
  return names;
}

// The name that a file or sheet suggests for its table: `orders` for orders-2026-03-01.csv.
std::string suggested_table_name(const InputFile& file, const CopyJob& job) {
  std::string name = member_name(file.name);
  const std::size_t last = name.find_last_not_of("0123456789 _-.");
  if (!is_sheet_path(file.name) && last != std::string::npos) name.resize(last + 1);
  return input_table_name(name, job);
}

// Among several tables, a subdirectory of the SOURCE can also give the name.
std::vector<std::string> possible_table_names(const InputFile& file, const CopyJob& job) {
  std::vector<std::string> names{suggested_table_name(file, job)};
  if (is_sheet_path(file.name)) return names;
  const std::filesystem::path directory = std::filesystem::path(file.name).parent_path();
  const std::filesystem::path source = job.source.path;
  for (auto part = std::mismatch(directory.begin(), directory.end(), source.begin(), source.end()).first; part != directory.end(); ++part)
    names.push_back(input_table_name(without_input_extension(part->string()), job));
  return names;
}

std::string first_word_of_member(const InputFile& file) {
  const std::string words = snake_case_name(member_name(file.name));
  return is_sheet_path(file.name) ? "" : words.substr(0, words.find_first_of("_0123456789"));
}

InputTable merged_members(const std::vector<InputTable>& tables, const std::vector<std::size_t>& members) {
  InputTable merged = tables[members.front()];
  for (const std::size_t i : std::span(members).subspan(1)) {
    merged.files.insert(merged.files.end(), tables[i].files.begin(), tables[i].files.end());
    merged.columns.insert(merged.columns.end(), tables[i].columns.begin(), tables[i].columns.end());
  }
  std::ranges::sort(merged.columns);
  merged.columns.erase(std::ranges::unique(merged.columns).begin(), merged.columns.end());
  return merged;
}

std::vector<HeirCandidate> heir_candidates(const CopyJob& job, const EarlierLoads& loads, const std::vector<InputTable>& tables) {
  const std::vector<std::string> columns = columns_from_input(loads.whole, job.options);
  std::vector<HeirCandidate> candidates;
  candidates.reserve(tables.size());
  for (const InputTable& table : tables) {
    candidates.push_back({.table = &table,
                          .fit = column_fit(table.columns, columns),
                          .has_its_files = loads.files.owners_of(table).contains(table_key(job.table))});
  }
  return candidates;
}

std::span<const std::string> paths_of_whole(const CopyJob& job, const EarlierLoads& loads) {
  const auto found = loads.files.tables().find(table_key(job.table));
  return found == loads.files.tables().end() ? std::span<const std::string>() : found->second.paths;
}

Error unknown_heir(const CopyJob& job, const std::vector<InputTable>& tables) {
  return copy_failure(
      "source", "",
      fmt::format("{} now holds several tables ({}), and it is not clear which of them continues table {}", job.source.shown,
                  listed_names(names_of_tables(tables)), job.table),
      fmt::format("Rename table {} to the name of that one, or drop it. Or pass --one-table to load all rows into it.", job.table));
}

SkippedFile resembling_table(const CopyJob& job, const std::string& table) {
  return {"table " + table, fmt::format("it keeps its rows, which may be from an earlier version of {}", job.source.shown)};
}

// Decides for a SQL destination. The *whole* table is the one that is named after the input.
class EarlierNames {
 public:
  EarlierNames(const Console& console, const CopyJob& job, const WorkDirectory& work, std::vector<InputTable>& tables,
               std::vector<SkippedFile>& skipped)
      : console_(console), job_(job), work_(work), tables_(tables), skipped_(skipped), whole_(table_key(job.table)) {}

  Result<bool> apply(std::vector<InputTable> empty) {
    const bool is_one = tables_.size() == 1;
    if (!job_.options.replace && !selects_files(job_.options)) empty.clear();
    // A replace needs all earlier tables, and its ledger has only the files of the last load.
    const bool needs_all = job_.options.replace || !empty.empty();
    SLUICE_CHECK(ask(needs_all ? std::vector<std::string>() : is_one ? std::vector{job_.table} : names_of_tables(tables_)));
    SLUICE_CHECK(is_one ? name_only_table() : name_several_tables());
    SLUICE_CHECK(add_emptied_tables(std::move(empty)));
    if (job_.options.replace) note_unchanged_tables();
    return !is_whole_;
  }

  Result<void> keep_names(std::vector<InputTable> empty) {
    SLUICE_CHECK(ask({}));
    return add_emptied_tables(std::move(empty));
  }

 private:
  Result<void> ask(const std::vector<std::string>& expected) {
    SLUICE_TRY(loads_, ask_for_earlier_loads(console_, job_, work_, expected, tables_));
    return {};
  }

  [[nodiscard]] bool has_whole_table() const { return !job_.input.lacks_name && loads_.whole.is_present(); }
  [[nodiscard]] bool was_whole() const { return has_whole_table() && loads_.whole.has_ledger_entries(); }
  [[nodiscard]] bool is_taken(const std::string& key) const {
    return (is_whole_ && key == whole_) ||
           std::ranges::any_of(tables_, [&](const InputTable& each) { return table_key(each.name) == key; });
  }
  // Without entries in the ledger, any table of that name counts.
  [[nodiscard]] bool is_in_use(const std::string& key) const {
    return loads_.files.tables().empty() ? loads_.existing.contains(key) : loads_.files.has(key);
  }
  [[nodiscard]] ColumnFit fit_with(const TableFacts& table) const {
    return column_fit(tables_.front().columns, columns_from_input(table, job_.options));
  }

  // A table is named after the words that its files share, so orders_2.csv shortens the name that orders_1.csv has given. A table whose
  // files have all moved to done/ would get that name, and one whose workbook has gained a sheet would get that of its sheet.
  void restore_names() {
    std::vector<std::set<std::string>> owners;
    std::map<std::string, int> heirs;
    for (const InputTable& table : tables_) {
      for (const std::string& key : owners.emplace_back(loads_.files.owners_of(table))) ++heirs[key];
    }
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      const std::string own = table_key(tables_[i].name);
      if (owners[i].contains(own)) continue;
      for (const std::string& key : owners[i]) {
        if (key == whole_ || is_taken(key)) continue;
        // The user may have loaded the whole directory into a table of another name.
        if (!key.starts_with(own) && (tables_.size() == 1 || heirs[key] > 1 || loads_.files.has(own))) continue;
        tables_[i].name = loads_.files.tables().at(key).name;
        break;
      }
    }
  }

  Result<void> name_several_tables() {
    if (has_whole_table()) SLUICE_CHECK(continue_whole_table());
    restore_names();
    return_sheets();
    return {};
  }

  // A workbook's only sheet is named after the workbook, so gaining or losing another sheet would move it to another table.
  void return_sheets() {
    std::map<std::string, InputTable> returned;
    for (InputTable& table : tables_) {
      std::vector<InputFile> files = std::exchange(table.files, {});
      std::erase_if(files, [&](const InputFile& file) {
        const std::set<std::string> owners = is_sheet_path(file.name) ? loads_.files.owners_of(file) : std::set<std::string>();
        if (owners.size() != 1 || owners.contains(table_key(table.name)) || owners.contains(whole_)) return false;
        const std::string& owner = *owners.begin();
        const std::string workbook = input_table_name(member_name(std::filesystem::path(file.name).parent_path()), job_);
        if (owner != table_key(suggested_table_name(file, job_)) && owner != table_key(workbook)) return false;
        InputTable& home = returned.try_emplace(owner, table).first->second;
        home.name = loads_.files.tables().at(owner).name;
        home.files.push_back(file);
        return true;
      });
      table.files = std::move(files);
    }
    std::erase_if(tables_, [](const InputTable& table) { return table.files.empty(); });
    for (auto& [key, part] : returned) {
      const auto home = std::ranges::find(tables_, key, [](const InputTable& table) { return table_key(table.name); });
      if (home == tables_.end()) {
        tables_.push_back(std::move(part));
      } else {
        *home = merged_members({*home, part}, {0, 1});
      }
    }
  }

  Result<void> continue_whole_table() {
    std::vector<HeirCandidate> candidates = heir_candidates(job_, loads_, tables_);
    const HeirCandidate* namesake = nullptr;
    for (HeirCandidate& each : candidates) {
      const std::string key = table_key(each.table->name);
      if (key == whole_) namesake = &each;
      each.has_own_table = key != whole_ && (is_in_use(key) || (!each.has_its_files && !loads_.files.owners_of(*each.table).empty()));
    }
    const bool is_ours = was_whole() || loads_.whole.is_ours;
    if (namesake != nullptr) {
      const auto claims = [](const HeirCandidate& each) { return each.has_its_files && !each.has_own_table; };
      const bool may_fit = namesake->fit != ColumnFit::kNone || namesake->table->columns.empty() || !is_ours;
      if (namesake->has_its_files || (may_fit && std::ranges::none_of(candidates, claims))) return {};
    }
    // The ledger would have the files of a user's own table, if that had been loaded from this SOURCE.
    const Heirs heirs = is_ours || loads_.is_ledger_denied() ? find_heirs(candidates, paths_of_whole(job_, loads_)) : Heirs();
    if (heirs.members.size() == tables_.size()) {
      // The input has gained no member, so --one-table has merged these. Without it, the user asks for separate tables.
      if (selects_files(job_.options)) return fail(unknown_heir(job_, tables_));
      if (namesake == nullptr) note_resemblance(loads_.whole.name);
    } else if (!heirs.members.empty()) {
      give_whole_table_to(heirs.members);
    } else if (namesake == nullptr) {
      if (heirs.is_doubtful || (was_whole() && std::ranges::none_of(candidates, &HeirCandidate::has_own_table)))
        return fail(unknown_heir(job_, tables_));
      const auto resembles = [&](const HeirCandidate& each) {
        return each.has_its_files || (!was_whole() && each.fit >= ColumnFit::kNested);
      };
      if (std::ranges::any_of(candidates, resembles)) note_resemblance(loads_.whole.name);
    }
    return {};
  }

  void give_whole_table_to(const std::vector<std::size_t>& members) {
    InputTable heir = merged_members(tables_, members);
    heir.name = job_.table;
    std::vector<InputTable> kept;
    for (std::size_t i = 0; i < tables_.size(); ++i) {
      if (i == members.front()) kept.push_back(heir);
      if (std::ranges::binary_search(members, i)) continue;
      InputTable& other = kept.emplace_back(tables_[i]);
      if (table_key(other.name) != whole_) continue;
      for (int number = 2; is_taken(table_key(other.name)); ++number)
        other.name = input_table_name(fmt::format("{}_{}", job_.table, number), job_);
    }
    tables_ = std::move(kept);
  }

  void note_resemblance(const std::string& table) {
    noted_.insert(table_key(table));
    skipped_.push_back(resembling_table(job_, table));
  }

  // The existing tables that the only table or its files would give their names, if the input had several.
  [[nodiscard]] std::set<std::string> existing_namesakes() const {
    std::map<std::string, std::string> found;
    const auto add = [&](const std::string& name) {
      if (const std::string key = table_key(name); key != whole_ && loads_.existing.contains(key)) found.emplace(key, name);
    };
    add(tables_.front().name);
    for (const InputFile& file : tables_.front().files) {
      std::ranges::for_each(possible_table_names(file, job_), add);
      add(input_table_name(member_name(file.name), job_));
    }
    std::set<std::string> names;
    for (const auto& [key, name] : found) names.insert(name);
    return names;
  }

  Result<void> name_only_table() {
    const bool is_unlike_whole = was_whole() && !tables_.front().columns.empty() && fit_with(loads_.whole) == ColumnFit::kNone;
    if (was_whole() && loads_.files.tables().empty() && (is_unlike_whole || !existing_namesakes().empty())) SLUICE_CHECK(ask({}));
    if (!was_whole()) restore_names();
    std::map<std::string, std::vector<InputFile>> parts = files_by_earlier_table(loads_.was_several || is_unlike_whole);
    const std::size_t known = parts.size() - parts.count("");
    const bool keeps_own = !was_whole() && loads_.files.has(table_key(tables_.front().name));
    const bool has_other_table = known > parts.count(whole_);
    const bool is_new_table = is_unlike_whole && known == 0 && !parts.empty();
    if (is_new_table || (has_other_table && (known > 1 || was_whole() || (loads_.was_several && !keeps_own)))) {
      divide(std::move(parts));
      return {};
    }
    is_whole_ = was_whole() || (!keeps_own && !loads_.was_several);
    return is_whole_ && !was_whole() ? check_namesakes() : Result<void>();
  }

  // The key is empty for the files whose table is unknown. The result is empty if the SOURCE has had no table but the whole one.
  [[nodiscard]] std::map<std::string, std::vector<InputFile>> files_by_earlier_table(bool goes_by_name) const {
    std::set<std::string> others;
    for (const auto& [key, table] : loads_.files.tables()) {
      if (key != whole_ && !loads_.files.share_files(key, whole_)) others.insert(key);
    }
    const auto table_of = [&](const InputFile& file) -> std::string {
      const std::set<std::string> owners = loads_.files.owners_of(file);
      if (owners.contains(whole_)) return whole_;
      if (owners.size() == 1 && others.contains(*owners.begin())) return *owners.begin();
      if (!goes_by_name) return "";
      for (const std::string& name : possible_table_names(file, job_)) {
        if (others.contains(table_key(name))) return table_key(name);
      }
      // orders_1.csv has named the table for orders_2.csv.
      const std::string series = table_key(suggested_table_name(file, job_));
      const auto is_of_series = [&](const std::string& key) { return key.substr(0, key.find_last_not_of("_0123456789") + 1) == series; };
      return !is_sheet_path(file.name) && std::ranges::count_if(others, is_of_series) == 1 ? *std::ranges::find_if(others, is_of_series)
                                                                                           : "";
    };
    std::map<std::string, std::vector<InputFile>> parts;
    if (others.empty()) return parts;
    for (const InputFile& file : tables_.front().files) parts[table_of(file)].push_back(file);
    return parts;
  }

  // Files of similar columns stay apart among several tables, and must not merge when the other tables have gone.
  void divide(std::map<std::string, std::vector<InputFile>> parts) {
    const bool fits_whole = was_whole() && fit_with(loads_.whole) != ColumnFit::kNone;
    InputTable model = std::move(tables_.front());
    std::map<std::string, std::string> names{{whole_, job_.table}};
    for (const auto& [key, table] : loads_.files.tables()) names.emplace(key, table.name);
    const auto unknown = parts.extract("");
    // As among several tables, a new file joins the similar ones that start with the same word.
    std::map<std::string, std::set<std::string>> by_first_word;
    for (const auto& [key, files] : parts) {
      for (const InputFile& file : files) by_first_word[first_word_of_member(file)].insert(key);
    }
    by_first_word.erase("");
    for (const InputFile& file : unknown.empty() ? std::vector<InputFile>() : unknown.mapped()) {
      const std::set<std::string>& kin = by_first_word[first_word_of_member(file)];
      const std::string name = kin.size() == 1 ? names.at(*kin.begin()) : fits_whole ? job_.table : suggested_table_name(file, job_);
      parts[names.emplace(table_key(name), name).first->first].push_back(file);
    }
    model.files.clear();
    tables_.clear();
    for (auto& [key, files] : parts) {
      InputTable& table = tables_.emplace_back(model);
      table.name = names.at(key);
      table.files = std::move(files);
    }
  }

  // The ledger has no files of this SOURCE, but tables that are named after its members may be from the time when it had several.
  Result<void> check_namesakes() {
    const std::set<std::string> names = existing_namesakes();
    if (names.empty() || job_.input.lacks_name || (has_whole_table() && fit_with(loads_.whole) != ColumnFit::kNone)) return {};
    SLUICE_TRY(const TableFacts namesake, describe_neighbour(console_, job_, work_, *names.begin()));
    if (fit_with(namesake) < (names.size() == 1 ? ColumnFit::kNested : ColumnFit::kSimilar)) return {};
    if (!loads_.is_ledger_denied()) {
      if (namesake.is_ours && !has_whole_table()) note_resemblance(namesake.name);
      return {};
    }
    return fail(copy_failure("destination", "",
                             fmt::format("the rows of {} may belong in table {} or in {}, and this user may not read sluice_load_files, "
                                         "which lists the files of each table",
                                         job_.source.shown, job_.table, listed_names({names.begin(), names.end()})),
                             "Name the table with --table, or grant SELECT, INSERT and DELETE on sluice_load_files."));
  }

  // Whether this SOURCE has filled the table. A placeholder without bytes must not empty the user's table of its name.
  Result<bool> has_filled(const std::string& table) {
    const std::string key = table_key(table);
    if (!loads_.is_ledger_denied()) return loads_.files.has(key);
    if (is_whole_ || key == whole_ || !loads_.existing.contains(key)) return false;
    SLUICE_TRY(const TableFacts facts, describe_neighbour(console_, job_, work_, table));
    if (!facts.is_ours) note_resemblance(facts.name);
    return facts.is_ours;
  }

  // A load that skips known files treats such a file as a changed one.
  Result<void> add_emptied_tables(std::vector<InputTable> empty) {
    for (InputTable& table : empty) {
      const std::set<std::string> owners = loads_.files.owners_of(table);
      if (owners.size() != 1 && !job_.options.replace) continue;
      table.name = owners.size() == 1 ? loads_.files.tables().at(*owners.begin()).name : input_table_name(table.name, job_);
      if (is_taken(table_key(table.name)) || noted_.contains(table_key(table.name))) continue;
      SLUICE_TRY(const bool is_filled, has_filled(table.name));
      if (!is_filled) continue;
      if (is_whole_ && job_.input.lacks_name) continue;
      if (std::exchange(is_whole_, false)) tables_.front().name = job_.table;
      table.source_path = job_.source.path;
      table.is_named_by_file = true;
      tables_.push_back(std::move(table));
    }
    return {};
  }

  void note_unchanged_tables() {
    for (const auto& [key, table] : loads_.files.tables()) {
      const bool is_loaded = is_whole_ ? key == whole_ : is_taken(key);
      // The user keeps a second copy of the input in it.
      const bool is_copy = is_whole_ && loads_.files.share_files(key, whole_);
      if (is_loaded || is_copy || noted_.contains(key)) continue;
      skipped_.push_back({std::filesystem::path(table.paths.back()).filename().string(),
                          fmt::format("it is not part of this load, so table {} keeps its earlier rows", table.name)});
    }
  }

  const Console& console_;
  const CopyJob& job_;
  const WorkDirectory& work_;
  std::vector<InputTable>& tables_;
  std::vector<SkippedFile>& skipped_;
  const std::string whole_;  // its key
  EarlierLoads loads_;
  std::set<std::string> noted_;
  bool is_whole_ = false;  // the only one of `tables_` goes to the whole table
};

// Other destinations have neither a ledger nor known columns.
Result<void> check_earlier_rows(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                const std::vector<InputTable>& tables, std::vector<SkippedFile>& skipped) {
  const auto is_whole = [&](const InputTable& table) { return table.name == job.table; };
  const InputFile& first = tables.front().files.front();
  const std::string own = is_sheet_path(first.name) ? suggested_table_name(first, job) : tables.front().name;
  if (job.input.lacks_name || (tables.size() == 1 ? own == job.table : std::ranges::any_of(tables, is_whole))) return {};
  SLUICE_TRY(const bool has_whole, has_earlier_rows(console, job, work, job.table));
  if (tables.size() == 1) {
    SLUICE_TRY(const bool has_own, has_whole ? Result<bool>(false) : has_earlier_rows(console, job, work, own));
    if (has_own) skipped.push_back(resembling_table(job, own));
    return {};
  }
  if (!has_whole) return {};
  for (const InputTable& table : tables) {
    SLUICE_TRY(const bool has_own, has_earlier_rows(console, job, work, table.name));
    if (has_own) return {};
  }
  return fail(unknown_heir(job, tables));
}

}  // namespace

Result<bool> keeps_earlier_table(const Console& console, const CopyJob& job, const WorkDirectory& work, std::vector<InputTable>& tables,
                                 std::vector<InputTable> empty, std::vector<SkippedFile>& skipped) {
  if (!job.options.tables.empty() || tables.empty() || !has_free_table_names(job)) return false;
  if (job.is_sql_load()) return EarlierNames(console, job, work, tables, skipped).apply(std::move(empty));
  SLUICE_CHECK(check_earlier_rows(console, job, work, tables, skipped));
  return false;
}

Result<void> add_emptied_tables(const Console& console, const CopyJob& job, const WorkDirectory& work, std::vector<InputTable>& tables,
                                std::vector<InputTable> empty, std::vector<SkippedFile>& skipped) {
  if (!job.options.tables.empty() || tables.empty() || empty.empty() || !job.is_sql_load() || !selects_files(job.options)) return {};
  return EarlierNames(console, job, work, tables, skipped).keep_names(std::move(empty));
}

Result<std::vector<InputTable>> find_earlier_member(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                                    const std::vector<InputTable>& tables) {
  if (job.options.tables.size() != 1 || tables.size() < 2 || !job.is_sql_load() || !has_free_table_names(job) ||
      std::ranges::none_of(tables, has_unpacked_files))
    return {};
  SLUICE_TRY(const EarlierLoads loads, ask_for_earlier_loads(console, job, work, {}, tables));
  if (!loads.whole.is_present() || !(loads.whole.has_ledger_entries() || loads.is_ledger_denied())) return {};
  const Heirs heirs = find_heirs(heir_candidates(job, loads, tables), paths_of_whole(job, loads));
  if (heirs.members.empty()) return {};
  InputTable heir = merged_members(tables, heirs.members);
  // A further file in a directory may be the next one for this table, so leaving it out could lose rows.
  const auto container = [](const InputFile& file) { return file.is_unpacked ? file.name.substr(0, file.name.rfind('/')) : ""; };
  std::set<std::string> containers;
  for (const InputFile& file : heir.files) containers.insert(container(file));
  const auto is_beside_heir = [&](const InputFile& file) { return file.is_unpacked && containers.contains(container(file)); };
  for (std::size_t i = 0; i < tables.size(); ++i) {
    if (!std::ranges::binary_search(heirs.members, i) && !std::ranges::all_of(tables[i].files, is_beside_heir)) return {};
  }
  heir.name = job.options.tables.front();
  heir.is_named_by_file = false;
  return std::vector{std::move(heir)};
}

}  // namespace sluice::app

// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/batch_writes.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/copy_move.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/copy/source_snapshot.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kCopyTablesNamedMax = 10;
// Stored as CopyAttempt::input once the input has proved malformed. A corrected object would be read from its start.
constexpr const char* kMalformedCopyInput = "malformed";

// The sink's own files are in `_sluice`.
bool has_copied_files(const std::filesystem::path& directory) {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(directory, error), end; !error && it != end; it.increment(error)) {
    if (it->path().filename() == "_sluice") it.disable_recursion_pending();
    if (it->is_regular_file(error)) return true;
  }
  return error && error != std::errc::no_such_file_or_directory;
}

// The name of each file starts with that of its partition's state.
bool has_appended_files(const std::filesystem::path& directory, const std::string& run, const std::string& table) {
  std::error_code error;
  for (const auto& state : std::filesystem::directory_iterator(directory / "_sluice" / run, error)) {
    for (const auto& file : std::filesystem::recursive_directory_iterator(directory / table, error)) {
      if (file.path().filename().native().starts_with(state.path().stem().native())) return true;
    }
  }
  return error && std::filesystem::exists(directory / "_sluice" / run, error);
}

class BatchWrites final : public Publication {
 public:
  explicit BatchWrites(CopyState& state)
      : state_(state),
        job_(state.job),
        endpoints_(state.endpoints),
        attempt_(state.attempt),
        move_(state.console, state.job, state.work, state.endpoints, state.attempt) {}

  bool adopt() override {
    stored_move_ = attempt_.move;
    move_.adopt_options();
    // An earlier run may have cut the destination over, and not have ended.
    return !move_.is_finished() || job_.options.fresh;
  }

  Result<TableFacts> describe() override {
    SLUICE_CHECK(move_.check());
    SLUICE_CHECK(endpoints_.check_source());
    SLUICE_CHECK(endpoints_.check_destination());
    SLUICE_TRY(tables_, destination_tables(/*exact=*/false));
    return TableFacts{.name = job_.table};
  }

  Result<void> check_may_fill() override { return check_tables(/*had_attempt=*/false); }

  Result<Earlier> resume(const CopyAttempt& wanted) override {
    SLUICE_TRY(state_.resumes, can_resume(wanted));
    if (!state_.resumes) {
      SLUICE_CHECK(check_tables(/*had_attempt=*/true));
      SLUICE_CHECK(discard_attempt());
      return Earlier::kDiscarded;
    }
    if (attempt_.move != stored_move_) SLUICE_CHECK(state_.store());
    SLUICE_CHECK(check_repeats());
    return Earlier::kResumed;
  }

  // The attempt is stored once the tables are empty, if they must be emptied.
  Result<bool> begin(const std::optional<LoadPlan>& plan) override {
    SLUICE_CHECK(move_.begin(tables_));
    if (plan) {
      SLUICE_CHECK(adopt_plan(state_.console, job_.options, state_.work, *plan, attempt_));
      SLUICE_CHECK(state_.configure());
    }
    // A database's snapshot replaces the rows by itself.
    must_truncate_ = job_.options.replace && !job_.source.is_database() && std::ranges::any_of(tables_, has_rows);
    if (loads_sql_table() && std::ranges::none_of(tables_, has_rows)) SLUICE_CHECK(endpoints_.supersede_other_attempts());
    if (!must_truncate_) SLUICE_CHECK(state_.store());
    return true;
  }

  void accompany(CopyWatch& watch) override {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the daemon has not started
    setenv("SLUICE_KEEP_EXISTING_ROWS", job_.lacks_keep_rows_setting() && !attempt_.replaces ? "1" : "0", /*replace=*/1);
    if (must_truncate_) watch.hold_sink(attempt_.run, [this] { return truncate(); });
    const bool may_start_over = state_.resumes && job_.source.is_sql() && !job_.options.follow;
    if (may_start_over && job_.destination.is_database() && !job_.logs_changes() && !attempt_.replaces)
      watch.check_first([this](const store::Store& store) { return check_no_added_rows(job_, endpoints_, store); });
    move_.accompany(watch);
  }

  Result<CopySummary> publish(CopyOutcome outcome) override {
    const Result<void> settled = settle(outcome);
    if (job_.follows_database() && !move_.is_finished()) add_follow_warnings(settled && outcome.is_caught_up);
    SLUICE_CHECK(settled);
    return summary(outcome);
  }

  [[nodiscard]] std::vector<std::string> notes() const override {
    std::vector<std::string> lines = move_.notes();
    if (job_.options.replace || job_.options.append || job_.is_sql_load()) return lines;
    for (const CopiedTable& table : tables_) {
      if (has_rows(table) && table.uncounted.empty())
        lines.push_back(
            fmt::format("Table {} already has rows, so a new copy needs {}.", table.name, job_.can_append() ? "--append" : "--replace"));
    }
    return lines;
  }

 private:
  static bool has_rows(const CopiedTable& table) { return table.rows > 0; }

  [[nodiscard]] bool loads_sql_table() const { return !job_.source.is_database() && job_.destination.is_sql(); }

  // A followed copy has no other way to continue.
  [[nodiscard]] Result<void> check_repeats() const {
    if (!job_.repeats_rows()) return {};
    const std::string text = fmt::format("{} could store the last rows of an interrupted copy twice", job_.sink.plugin);
    if (!job_.options.follow)
      return fail(copy_failure("destination", "", "cannot resume, because " + text, "Delete the copied rows, then pass --fresh."));
    state_.console.warn("warning: " + text);
    return {};
  }

  static Result<void> check_targets_differ(const std::vector<CopiedTable>& tables) {
    std::map<std::string, std::string> sources;
    for (const CopiedTable& table : tables) {
      const auto [other, is_first] = sources.emplace(table.name, table.source);
      if (is_first) continue;
      return fail(copy_failure("destination", "",
                               fmt::format("{} and {} would both be copied to {}", other->second, table.source, table.name),
                               "Select one with --table, or set the sink's table or index to {topic} with --destination-option."));
    }
    return {};
  }

  // Whether the table's rows are still the attempt's. The offset is read last, because a killed process may yet commit.
  Result<bool> owns_table() {
    const bool shares_table = attempt_.appends || job_.options.follow;
    SLUICE_TRY(const std::vector<CopiedTable> tables, destination_tables(/*exact=*/!shares_table));
    SLUICE_TRY(const std::uint64_t committed, endpoints_.committed_records());
    return committed > 0 && (shares_table || tables.front().rows <= committed);
  }

  Result<void> truncate() {
    SLUICE_CHECK(endpoints_.empty_destination_tables());
    must_truncate_ = false;
    if (loads_sql_table()) SLUICE_CHECK(endpoints_.supersede_other_attempts());
    return state_.store();
  }

  // s3_sink checks its directories by itself.
  Result<std::vector<CopiedTable>> destination_tables(bool exact) {
    if (!job_.destination.is_database()) return std::vector<CopiedTable>();
    return endpoints_.destination_tables(exact);
  }

  Result<bool> can_resume(const CopyAttempt& wanted) {
    if (job_.options.finish) return true;
    if (job_.options.fresh || (job_.options.replace && !attempt_.replaces)) return false;
    const std::filesystem::path directory = job_.destination.path;
    const bool is_local = job_.destination.kind == CopyAddress::Kind::kLocal;
    const bool is_empty = job_.destination.is_database() ? std::ranges::none_of(tables_, has_rows)
                                                         : is_local && !has_copied_files(directory) &&
                                                               !has_copied_files(directory / "_sluice" / attempt_.run / "staging/files");
    // The user may have removed what the attempt had copied. A change stream keeps its position, because its tables may really be empty.
    if (is_empty && !(job_.options.follow && job_.source.is_database())) return false;
    if (job_.options.replace && job_.repeats_rows() && !job_.options.follow) return false;
    if (wanted.input == attempt_.input && wanted.options == attempt_.options) return loads_sql_table() ? owns_table() : Result<bool>(true);
    // Staged files have not been appended yet.
    if (!job_.options.append || (is_local && !has_appended_files(directory, attempt_.run, job_.table))) return false;
    return fail(copy_failure("source", "", "the input has changed since an incomplete copy appended some of its rows",
                             "Delete those rows at the destination, then pass --fresh."));
  }

  Result<void> check_existing_rows(const std::vector<CopiedTable>& tables, bool had_attempt) {
    std::vector<std::string> names;
    for (const CopiedTable& table : tables | std::views::filter(has_rows)) names.push_back(table.name);
    if (names.empty() && std::ranges::none_of(tables, &CopiedTable::exists)) return {};
    SLUICE_CHECK(endpoints_.check_databases_differ());
    if (names.empty() || job_.options.replace || job_.options.append || job_.options.upsert) return {};
    const std::size_t count = names.size();
    names.resize(std::min(count, kCopyTablesNamedMax));
    if (count > names.size()) names.push_back(fmt::format("and {} more", count - kCopyTablesNamedMax));
    Error error(CopyErrc::kNotEmpty, fmt::format("{} {} already {} rows; nothing was copied", count == 1 ? "table" : "tables",
                                                 fmt::join(names, ", "), count == 1 ? "has" : "have"));
    if (const auto unknown = std::ranges::find_if(tables, [](const CopiedTable& table) { return !table.uncounted.empty(); });
        unknown != tables.end())
      error = Error(CopyErrc::kNotEmpty,
                    fmt::format("table {} may already have rows: {}; nothing was copied", unknown->name, unknown->uncounted));
    if (!job_.can_replace()) error.with("hint", "Pass --append, or drop the table. This sink does not support --replace for this source.");
    if (had_attempt)
      error.with("note", "an earlier copy was incomplete, and is not resumed after --fresh or a change of its input or table");
    return fail(std::move(error));
  }

  Result<void> act_on_staged_files(const char* action) {
    if (job_.fills_directory_once()) SLUICE_CHECK(endpoints_.act(endpoints_.sink(), "destination", action, {}));
    return {};
  }

  // The destination's bookkeeping goes last: an attempt that has lost its offsets could write rows twice.
  Result<void> discard_attempt(bool drops_tables = false) {
    SLUICE_CHECK(state_.work.discard_attempt());
    if (const auto discarded = act_on_staged_files("discard_files"); !discarded)
      state_.warnings.push_back("cannot delete this copy's staged files in _sluice: " + discarded.error().message());
    const auto forgotten = job_.destination.is_sql() ? endpoints_.forget_attempt(drops_tables) : Result<void>();
    if (!forgotten) state_.warnings.push_back("cannot delete this copy's rows in sluice_offsets: " + forgotten.error().message());
    return {};
  }

  // Someone may have deleted rows between two runs, or changed a file during one.
  Result<void> check_complete(const CopyOutcome& outcome) {
    SLUICE_CHECK(state_.check_input_unchanged("Copy it again with --replace."));
    if (move_.has_all_rows()) return {};
    const std::string& key_field = job_.sink.declaration.url.key_field;
    const bool may_merge_rows = !key_field.empty() && !job_.source.is_database() && !attempt_.appends && !job_.reader.sends_rows();
    if (!state_.resumes && !outcome.has_started_over && !may_merge_rows && !move_.has_schema()) return {};
    if (!job_.destination.is_database()) {
      SLUICE_TRY(const bool is_checked, endpoints_.check_files(outcome.rows));
      if (!is_checked) state_.warnings.emplace_back("the files were not checked, so any that were deleted during the copy are missing");
      return {};
    }
    SLUICE_TRY(const std::vector<CopiedTable> tables, destination_tables(/*exact=*/true));
    for (const CopiedTable& table : tables) {
      if (!table.uncounted.empty()) {
        state_.warnings.push_back(
            fmt::format("table {} was not counted, so rows that were deleted or replaced during the copy may be missing", table.name));
        continue;
      }
      const auto read = outcome.tables.find(table.source);
      const std::uint64_t copied = !job_.source.is_database() ? outcome.rows : read != outcome.tables.end() ? read->second : 0;
      if (table.rows == copied || (attempt_.appends && table.rows > copied)) continue;
      if (job_.reader.sends_rows() && table.rows < copied) {
        state_.warnings.push_back(fmt::format("table {} has {}, but {} were copied; the others were sent twice, or deleted during the copy",
                                              table.name, counted_noun(table.rows, "row"), copied));
        continue;
      }
      std::string hint = "The table was changed while the copy was interrupted.";
      if (may_merge_rows) hint = fmt::format("Several rows have the same {}, or the table was changed during the copy.", key_field);
      hint += job_.can_replace() ? " Copy it again with --fresh --replace." : " Drop it, and copy it again.";
      return fail(copy_failure("destination", "",
                               fmt::format("table {} has {}, but {} were copied", table.name, counted_noun(table.rows, "row"), copied),
                               hint));
    }
    return {};
  }

  Result<void> end_attempt() {
    move_.release(state_.warnings);
    return discard_attempt(/*drops_tables=*/!attempt_.move.is_null());
  }

  Result<void> settle(CopyOutcome& outcome) {
    if (job_.options.follow) SLUICE_CHECK(move_.end_following());
    if (move_.is_finished()) return end_attempt();
    if (job_.options.follow || outcome.failure) move_.restore_suspended(/*validates=*/outcome.is_caught_up, state_.warnings);
    if (job_.options.follow) return outcome.failure ? fail(*outcome.failure) : Result<void>();
    if (!outcome.failure) {
      if (const Result<void> counted = check_complete(outcome); !counted) {
        move_.restore_suspended(/*validates=*/false, state_.warnings);
        return counted;
      }
      SLUICE_CHECK(move_.complete(state_.warnings));
      SLUICE_CHECK(act_on_staged_files("publish_files"));
      SLUICE_CHECK(end_attempt());
      if (outcome.delivered > 0 || !job_.options.replace || job_.destination.is_database()) return {};
      return fail(copy_failure("source", "", "the input has no rows, so the destination's files were not replaced", ""));
    }
    if (must_truncate_) return fail(std::move(outcome.failure->with("note", "the table's rows are unchanged")));
    // Without the attempt, only the check for existing rows would prevent duplicates.
    if (outcome.has_ended && outcome.delivered == 0 && !state_.resumes && !job_.options.append) {
      SLUICE_CHECK(discard_attempt());
    } else if (outcome.has_bad_input || (job_.options.replace && has_cause(*outcome.failure, "mirror.held"))) {
      // The next run starts over, so that it reads corrected rows.
      attempt_.input = kMalformedCopyInput;
      SLUICE_CHECK(state_.store());
    }
    if (value_field(boost::json::parse(endpoints_.sink().plugin_config_json), "staged") == true)
      return fail(std::move(outcome.failure->with("note", "the destination still has its old files")));
    if (job_.source.is_database() && has_cause(*outcome.failure, "mirror.held"))
      outcome.failure->with("note", "after correcting a row at the source, add --replace, which reads the tables again");
    return fail(std::move(outcome.failure->with("copied", counted_noun(outcome.delivered, job_.source.is_database() ? "record" : "row"))));
  }

  void add_follow_warnings(bool is_caught_up) {
    if (!is_caught_up && !job_.options.finish)
      state_.warnings.emplace_back("the copy has not caught up with the source, so rows at the destination may be missing or outdated");
    if (job_.source.kind != CopyAddress::Kind::kPostgres) return;
    if (move_.has_schema() || job_.options.finish) {
      state_.warnings.push_back(
          fmt::format("the replication slot {} keeps the source's WAL until --finish has succeeded. "
                      "Drop it and the publication of that name only to abandon the copy.",
                      attempt_.slot));
    } else if (is_caught_up) {
      state_.warnings.push_back(
          fmt::format("the replication slot keeps the source's WAL until you resume. To stop for good, run there: "
                      "SELECT pg_drop_replication_slot('{0}'); DROP PUBLICATION {0};",
                      attempt_.slot));
    } else {
      state_.warnings.push_back(
          fmt::format("the replication slot {} keeps the source's WAL until you resume. "
                      "Drop it and the publication of that name only to abandon the incomplete copy.",
                      attempt_.slot));
    }
  }

  Result<void> check_tables(bool had_attempt) {
    if ((job_.destination.is_declared() || job_.destination.kind == CopyAddress::Kind::kSqlite) && !job_.can_append())
      SLUICE_CHECK(check_targets_differ(tables_));
    return check_existing_rows(tables_, had_attempt);
  }

  [[nodiscard]] CopySummary summary(const CopyOutcome& outcome) const {
    const std::string table = job_.schema.empty() ? job_.table : job_.schema + "." + job_.table;
    boost::json::object tables;
    for (const auto& [name, rows] : outcome.tables) tables[name] = rows;
    if (!job_.source.is_database()) tables[table] = outcome.rows;
    const std::string& destination = job_.destination.shown;
    std::string text = fmt::format("Copied {} to {} in {}.", counted_noun(outcome.rows, "row"), table, destination);
    if (move_.is_finished()) {
      text = fmt::format("Finished the copy to {}.", destination);
    } else if (job_.options.follow) {
      text = fmt::format("Stopped after {}. Run the same command again to resume{}.", counted_noun(outcome.delivered, "record"),
                         job_.options.with_schema ? ", or with --finish to end the move" : "");
      if (outcome.is_caught_up) text += " The destination has every change that was committed before you stopped the copy.";
    } else if (job_.source.is_database()) {
      text = fmt::format("Copied {} of {} to {}.", counted_noun(outcome.rows, "row"), counted_noun(tables.size(), "table"), destination);
    } else if (outcome.rows == 0) {
      text = "The input has no rows, so no table was created.";
    }
    CopySummary result{.rows = outcome.rows, .tables = tables, .text = printable(text) + "\n" + move_.result().text};
    if (job_.follows_database()) result.details["caught_up"] = outcome.is_caught_up || move_.is_finished();
    result.details.insert(move_.result().json.begin(), move_.result().json.end());
    return result;
  }

  CopyState& state_;
  const CopyJob& job_;
  CopyEndpoints& endpoints_;
  CopyAttempt& attempt_;
  CopyMove move_;
  boost::json::value stored_move_;
  std::vector<CopiedTable> tables_;  // at the destination, before this run
  bool must_truncate_ = false;
};

}  // namespace

std::unique_ptr<Publication> make_batch_writes(CopyState& state) {
  return std::make_unique<BatchWrites>(state);
}

}  // namespace sluice::app

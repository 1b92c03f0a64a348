// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/staged_table.hpp"

#include <algorithm>
#include <ctime>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/bad_rows.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/load_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/copy/pending_load.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kLoadUnchanged = "the table's rows are unchanged";

class StagedTable final : public Publication {
 public:
  explicit StagedTable(CopyState& state) : state_(state), job_(state.job), endpoints_(state.endpoints), attempt_(state.attempt) {}

  bool adopt() override;
  Result<TableFacts> describe() override;
  Result<void> check_may_fill() override;
  Result<Earlier> resume(const CopyAttempt& wanted) override;
  Result<bool> begin(const std::optional<LoadPlan>& plan) override;
  void accompany(CopyWatch& watch) override { watch.on_complete(std::bind_front(&StagedTable::complete, this)); }
  Result<CopySummary> publish(CopyOutcome outcome) override;
  // The attempt outlasts the summary, so that a command that has printed none can be repeated.
  Result<void> release() override { return is_pending_ ? Result<void>() : state_.work.discard_attempt(); }

 private:
  [[nodiscard]] bool is_direct() const;
  [[nodiscard]] bool has_siblings() const { return !job_.input.directory.empty(); }
  [[nodiscard]] Result<json::value> step(const char* name, json::object arguments = {});
  // The load exists from adopt() on.
  [[nodiscard]] StagedLoad& load() const { return *attempt_.load; }  // NOLINT(bugprone-unchecked-optional-access)
  // The table as it was when the load began.
  [[nodiscard]] TableFacts first_table() const { return load().table.value_or(TableFacts()); }
  [[nodiscard]] Result<void> store_setting(json::object setting);
  void note_files(const LoadPlan& plan);
  [[nodiscard]] Result<void> begin_without_rows(const LoadPlan& plan);
  // Creates the staging table if the sink can. Returns false if a direct load must wait for the parent.
  [[nodiscard]] Result<bool> begin_staging(json::object setting, bool is_partial_update);
  [[nodiscard]] Result<std::string> status();
  [[nodiscard]] Result<void> discard();
  // Runs after the last row, while the sink is still open.
  [[nodiscard]] Result<void> complete(pipeline::Supervisor& supervisor, const store::Store& store, const CopyOutcome& outcome);
  [[nodiscard]] Result<void> commit(const CopyOutcome& outcome);
  [[nodiscard]] Result<void> clean_up();
  [[nodiscard]] PendingLoad pending_load() const;
  [[nodiscard]] CopySummary summary() const;

  CopyState& state_;
  const CopyJob& job_;
  CopyEndpoints& endpoints_;
  CopyAttempt& attempt_;
  TableFacts table_;
  bool is_published_ = false;  // by an earlier run
  bool is_empty_ = false;      // the input has no rows
  bool is_pending_ = false;    // the parent has the rest to do
};

bool StagedTable::is_direct() const {
  return value_field(load().setting, "direct") == true;
}

Result<json::value> StagedTable::step(const char* name, json::object arguments) {
  arguments["step"] = name;
  return endpoints_.act(endpoints_.sink(), "destination", "load_target", arguments);
}

Result<void> StagedTable::store_setting(json::object setting) {
  load().setting = std::move(setting);
  SLUICE_CHECK(state_.store());
  return state_.configure();
}

bool StagedTable::adopt() {
  if (attempt_.load) return true;
  // The time lets a later load recognize abandoned staging tables.
  attempt_.run = random_copy_name(fmt::format("copy_load_{:08x}", std::time(nullptr)));
  attempt_.load = StagedLoad{.setting = json::object{{"mode", "create"}}};
  return true;
}

Result<TableFacts> StagedTable::describe() {
  SLUICE_CHECK(endpoints_.check_source());
  const auto names_table = [](const std::string& setting) { return setting.starts_with("table="); };
  const bool is_named =
      (!job_.options.tables.empty() && !job_.input.is_named_by_file) || std::ranges::any_of(job_.options.destination_settings, names_table);
  SLUICE_TRY(const json::value table, step("describe", {{"is_named", is_named}}));
  return table_ = parsed_as<TableFacts>(table);
}

Result<void> StagedTable::check_may_fill() {
  const CopyOptions& options = job_.options;
  SLUICE_CHECK(check_ledger(options, table_));
  if (!table_.is_present() || !table_.may_have_rows() || options.replace || options.append || options.upsert) return {};
  if (options.new_files && has_known_files(options, table_)) return {};
  return fail(Error(CopyErrc::kNotEmpty,
                    fmt::format("table {} {}; nothing was copied", printable(table_.name),
                                !table_.has_rows.has_value() ? "may already have rows, which this user cannot read" : "already has rows"))
                  .with("hint", options.new_files
                                    ? "Sluice does not know which files they came from. Pass --append to add all files to them, "
                                      "--upsert to update them by key, or load all files once with --replace."
                                    : "Pass --append to add the rows, --new-files to add only the files that are not loaded yet, "
                                      "or --upsert to update rows by key."));
}

Result<std::string> StagedTable::status() {
  if (load().is_published) return "published";
  const json::value& token = load().token;
  if (is_direct() && token.is_null()) return "none";
  SLUICE_TRY(const json::value found, step("status", is_direct() ? json::object{{"token", token}} : json::object()));
  return text_field(found, "state");
}

// Without its tables at the destination, an attempt cannot resume, so a crash in between does no harm.
Result<void> StagedTable::discard() {
  SLUICE_CHECK(step("forget"));
  return state_.work.discard_attempt();
}

Result<Publication::Earlier> StagedTable::resume(const CopyAttempt& wanted) {
  const auto command = [](const CopyAttempt& each) { return std::tie(each.input, each.options, each.replaces, each.appends); };
  // A bucket has no digest, and may have gained objects.
  const bool may_lack_files = selects_files(job_.options) && job_.paths.empty();
  const bool is_same = !job_.options.fresh && !may_lack_files && command(wanted) == command(attempt_);
  // Whatever its other options, an append would repeat the rows of a published load.
  const bool may_repeat = !job_.options.fresh && job_.options.append && !selects_files(job_.options) && wanted.input == attempt_.input;
  SLUICE_TRY(const std::string found, is_same || may_repeat ? status() : Result<std::string>("none"));
  if (found == "unknown" && may_repeat) {
    return fail(copy_failure("destination", "", "an earlier run was stopped while it committed, so the table has all of its rows or none",
                             "Look at the table. If the rows are missing, pass --fresh."));
  }
  const TableFacts known = first_table();
  const bool is_same_table = known.name == table_.name && known.columns == table_.columns;
  // A replace or an upsert is repeated, because the table may have changed since.
  const bool is_done = found == "published" && !job_.options.replace && !job_.options.upsert;
  if (is_done) SLUICE_CHECK(describe());
  if (is_done && (table_.may_have_rows() || routes_records(job_))) {
    state_.resumes = is_published_ = true;
    if (job_.paths.empty()) {
      state_.warnings.push_back(
          fmt::format("the copy of {}Z was complete, so the objects were not read again", attempt_.began.substr(0, 19)));
    }
    return Earlier::kPublished;
  }
  // The earlier run's commit may have ended after the table was described.
  if (!selects_files(job_.options)) SLUICE_CHECK(check_may_fill());
  state_.resumes = found == "staged" && is_same && is_same_table;
  if (!state_.resumes) {
    SLUICE_CHECK(discard());
    return Earlier::kDiscarded;
  }
  load().setting["resumed"] = true;
  SLUICE_CHECK(state_.configure());
  return Earlier::kResumed;
}

void StagedTable::note_files(const LoadPlan& plan) {
  const bool has_known = has_known_files(job_.options, table_);
  load().text_columns = plan.text_columns;
  load().ledger = json::object{{"has_files", true},
                               {"skips_files", has_known && selects_files(job_.options) && !job_.options.replace},
                               {"forgets", !has_known},
                               {"last_entry", table_.known.value_or(LedgerFacts()).last_entry}};
}

// Such a load has no staging table, and repeating it does no harm.
Result<void> StagedTable::begin_without_rows(const LoadPlan& plan) {
  const CopyOptions& options = job_.options;
  const SelectedFiles selection = plan.selection.value_or(SelectedFiles());
  // A file without bytes has no columns from which to create a table.
  const bool is_complete =
      (plan.has_columns || (options.replace && table_.is_present())) && selection.held.empty() && selection.unfinished.empty();
  // Among several tables, a header alone stands for an empty one.
  const bool is_empty_table = has_siblings() && is_complete && (options.replace || !table_.is_present());
  if (!is_empty_table && options.replace && options.round.empty() && table_.may_have_rows())
    return fail(copy_failure("source", "", "the input has no rows", "").with("note", kLoadUnchanged));
  is_empty_ = true;
  if (!is_empty_table && !selection_amends_ledger(state_.work.path())) return {};
  if (is_empty_table) SLUICE_CHECK(adopt_plan(state_.console, options, state_.work, plan, attempt_));
  note_files(plan);
  load().setting = is_empty_table ? plan.load : json::object{{"mode", "append"}};
  SLUICE_CHECK(state_.configure());
  is_pending_ = has_siblings();
  if (is_pending_) return state_.store();
  SLUICE_CHECK(step("publish"));
  return {};
}

Result<bool> StagedTable::begin(const std::optional<LoadPlan>& plan) {
  const std::string identity = fmt::format("{:?} {::?} {:?} {::?} {:?} {}", job_.source.identity, job_.paths, job_.destination.identity,
                                           job_.options.destination_settings, job_.schema, json::serialize(json::value(table_.name)));
  attempt_.load = StagedLoad{.table = table_, .ends = fmt::format("{:016x}", xxh3_64(as_bytes(identity)))};
  json::object setting{{"mode", load_mode(job_.options)}, {"direct", true}};
  bool is_partial_update = false;
  if (plan) {
    load().selection = plan->selection;
    if (plan->rows == 0 && (plan->has_columns || !job_.paths.empty() || selects_files(job_.options))) {
      SLUICE_CHECK(begin_without_rows(*plan));
      return false;
    }
    SLUICE_CHECK(adopt_plan(state_.console, job_.options, state_.work, *plan, attempt_));
    if (plan->has_columns) {
      setting = plan->load;
      note_files(*plan);
      // A staging table cannot tell a missing value from a default.
      is_partial_update = job_.options.upsert && plan->is_sparse && table_.may_have_rows();
      setting["direct"] = is_partial_update || !job_.options.bad_rows.empty();
    } else if (!attempt_.options.empty()) {
      const char* const cause = plan->selection.value_or(SelectedFiles()).known == 0 && !job_.options.round.empty() ? kNoColumnsCause : "";
      return fail(copy_failure("source", cause, "the input has no columns", "If it is a table, pass --format csv or --format jsonl."));
    }
  }
  return begin_staging(std::move(setting), is_partial_update);
}

Result<bool> StagedTable::begin_staging(json::object setting, bool is_partial_update) {
  // The attempt comes first, so that a later run finds the staging table.
  SLUICE_CHECK(store_setting(setting));
  const Result<json::value> begun = step("begin", {{"has_siblings", has_siblings()}});
  if (!begun) {
    std::ignore = discard();
    return fail(begun.error());
  }
  const bool is_as_planned = value_field(*begun, "direct") == is_direct();
  if (!is_as_planned && is_partial_update) {
    SLUICE_CHECK(discard());
    return fail(copy_failure("destination", "", "some rows lack columns that others have, so this upsert needs a unique index on its key",
                             "Create that index, or give every row the same columns.")
                    .with("note", kLoadUnchanged));
  }
  if (!is_as_planned) {
    setting["direct"] = !is_direct();
    SLUICE_CHECK(store_setting(setting));
  }
  std::error_code ignored;
  is_pending_ = is_direct() && has_siblings() && std::filesystem::exists(job_.input.directory / kUnpublishedParentFile, ignored);
  if (is_pending_) SLUICE_CHECK(discard());
  return !is_pending_;
}

Result<void> StagedTable::complete(pipeline::Supervisor& supervisor, const store::Store& store, const CopyOutcome& outcome) {
  // The next load takes the files that arrive meanwhile, and it adds to the bad rows, because it does not read these again.
  const bool is_selective = selects_files(job_.options);
  const bool checks_list = is_selective && !job_.paths.empty();
  SLUICE_CHECK(checks_list ? check_selection_unchanged(state_.work.path()) : state_.check_input_unchanged("Run the command again."));
  const std::filesystem::path& file = job_.options.bad_rows;
  const std::string table = is_selective && !job_.input.directory.empty() ? job_.table : "";
  SLUICE_TRY(const std::uint64_t bad_rows,
             file.empty() ? Result<std::uint64_t>(0) : write_bad_rows(store, attempt_.run, file, is_selective, table));
  const std::uint64_t rows = attempt_.plan.is_null() ? outcome.rows : number_or_zero(attempt_.plan, "rows") - bad_rows;
  const bool replaces_rows = job_.options.replace && first_table().may_have_rows();
  if (rows == 0 && bad_rows == 0 && !replaces_rows) return {};
  if (rows == 0 && (!is_selective || replaces_rows))
    return fail(copy_failure("source", "", bad_rows == 0 ? "the input has no rows" : "every row was rejected; see " + file.string(), ""));
  load().bad_rows = bad_rows;
  load().rows = rows;
  SLUICE_CHECK(state_.store());
  if (!is_direct()) return {};
  SLUICE_TRY(const auto action, supervisor.find_action(attempt_.run, "load_commit"));
  for (const bool commits : {false, true}) {
    const std::string arguments = json::serialize(json::object{{"rows", rows}, {"commit", commits}});
    SLUICE_TRY(const auto response, supervisor.act(attempt_.run, action, arguments, {.timeout = std::chrono::hours(24)}));
    if (!response) return fail(copy_failure("destination", response.error().code, response.error().text, response.error().hint));
    if (!commits) load().token = json::parse(*response).at("token");
    load().is_published = commits;
    SLUICE_CHECK(state_.store());
  }
  return {};
}

Result<void> StagedTable::commit(const CopyOutcome& outcome) {
  std::optional<Error> failure = outcome.failure;
  bool may_resume = !outcome.has_ended && !outcome.has_bad_input && !is_direct();
  if (!failure && !is_direct()) {
    const Result<json::value> published = step("publish", {{"rows", load().rows.value_or(0)}});
    if (!published) failure = published.error();
    may_resume = failure && !has_cause(*failure, "load.refused");
  }
  if (!failure) return {};
  // The response to a commit may have been lost.
  const std::string found = !load().rows ? "none" : status().value_or("unknown");
  if (found == "published") return {};
  if (found == "unknown")
    return fail(std::move(failure->with("note", "the table has all of the new rows or none; run the same command again")));
  if (!may_resume) std::ignore = discard();
  std::string types;
  for (const std::string& name : load().text_columns) types += fmt::format(" --type '{}=text'", name);
  if (!may_resume && !types.empty()) failure->with("to store the input's text", "pass" + types);
  return fail(std::move(failure->with("note", first_table().is_present() ? kLoadUnchanged : "nothing was copied")));
}

Result<void> StagedTable::clean_up() {
  load().is_published = true;
  SLUICE_CHECK(state_.store());
  if (const auto forgotten = step("forget"); !forgotten)
    state_.warnings.push_back("cannot drop this copy's tables sluice_load_*: " + forgotten.error().message());
  const auto is_superseded = [&](const CopyAttempt& other) { return other.load && other.load->ends == load().ends; };
  for (const std::string& run : state_.work.remove_abandoned(is_superseded)) {
    config::ConnectorConfig sink = endpoints_.sink();
    sink.key = run;
    std::ignore = endpoints_.act(sink, "destination", "load_target", {{"step", "forget"}});
  }
  return {};
}

Result<CopySummary> StagedTable::publish(CopyOutcome outcome) {
  if (is_empty_ || is_pending_) return summary();
  is_pending_ = has_siblings() && !is_published_ && !is_direct() && !outcome.failure;
  if (!is_published_ && !is_pending_) SLUICE_CHECK(commit(outcome));
  if (job_.options.replace && routes_records(job_))
    state_.warnings.emplace_back("--replace cannot empty the tables that the records choose, so any rows that they had are still there");
  if (std::string text = repetition_warning(job_.options, load().selection.value_or(SelectedFiles())); !text.empty())
    state_.warnings.push_back(std::move(text));
  if (!is_pending_) SLUICE_CHECK(clean_up());
  return summary();
}

PendingLoad StagedTable::pending_load() const {
  return {.run = attempt_.run,
          .table = first_table().name,
          .setting = parsed_as<std::string>(value_field(json::parse(endpoints_.sink().plugin_config_json), "load")),
          .rows = is_empty_ ? std::nullopt : std::optional(load().rows.value_or(0)),
          .key = state_.work.path().filename().string(),
          .ends = load().ends,
          .replaces_rows = job_.options.replace && first_table().may_have_rows(),
          .is_direct = is_direct()};
}

CopySummary StagedTable::summary() const {
  const std::uint64_t rows = load().rows.value_or(0);
  const std::uint64_t bad_rows = load().bad_rows;
  const std::string name = routes_records(job_) ? job_.table : first_table().name;
  const std::string table = job_.schema.empty() ? name : job_.schema + "." + name;
  std::string text = fmt::format("Copied {} to {} in {}.", counted_noun(rows, "row"), table, job_.destination.shown);
  if (rows == 0 && bad_rows == 0 && !first_table().is_present() && !is_pending_) text = "The input has no rows, so no table was created.";
  const SelectedFiles selection = load().selection.value_or(SelectedFiles());
  if (selects_files(job_.options)) text += selection_summary(selection);
  const std::string file = job_.options.bad_rows.empty() ? "the earlier run's file" : job_.options.bad_rows.string();
  if (bad_rows > 0) text += fmt::format(" Set {} aside in {}.", counted_noun(bad_rows, "bad row"), file);
  CopySummary result{.rows = rows, .tables = {{table, rows}}, .text = printable(text) + "\n"};
  if (is_pending_) result.details[kPendingLoadMember] = as_json(pending_load());
  if (!job_.options.bad_rows.empty()) result.details["bad_rows"] = bad_rows;
  if (selects_files(job_.options)) {
    result.details["loaded_files"] = is_empty_ ? 0 : selection.loaded;
    result.details["skipped_files"] = selection.known;
  }
  if (!job_.options.round.empty()) {
    result.details["held"] = as_json(selection.held);
    result.details["emptied_files"] = as_json(selection.emptied);
    result.details["waits"] = !selection.unfinished.empty();
  }
  return result;
}

}  // namespace

std::unique_ptr<Publication> make_staged_table(CopyState& state) {
  return std::make_unique<StagedTable>(state);
}

}  // namespace sluice::app

// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/copy_move.hpp"

#include <future>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/clock.hpp"
#include "runtime/app/commands/copy/child_copy.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/mongodb_end.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/module.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kMoveProblemsShownMax = 10;

const Module* find_move_module() {
  const auto found = std::ranges::find_if(modules(), [](const Module& each) { return each.make_move != nullptr; });
  return found == modules().end() ? nullptr : &*found;
}

bool is_sql_server(const CopyAddress& address) {
  return address.kind == CopyAddress::Kind::kPostgres || address.kind == CopyAddress::Kind::kMysql;
}

bool is_between_mongodb(const CopyJob& job) {
  return is_mongodb(job.source) && is_mongodb(job.destination);
}

Error move_failure(const json::array& problems) {
  Error error(CopyErrc::kFailed, text_field(problems.front(), "text"));
  if (value_field(problems.front(), "hint") != "") error.with("hint", text_field(problems.front(), "hint"));
  for (std::size_t i = 1; i < std::min(problems.size(), kMoveProblemsShownMax); ++i)
    error.with(fmt::format("error {} of {}", i + 1, problems.size()), text_field(problems[i], "text"));
  return error;
}

}  // namespace

Result<void> check_move_options(const CopyJob& job) {
  const CopyOptions& options = job.options;
  if (!options.with_schema && !options.finish) return {};
  if (options.with_schema && (!job.source.is_database() || !is_sql_server(job.destination)))
    return fail(Errc::kInvalidArgument, "--with-schema needs PostgreSQL or MySQL as both the source and the destination");
  if (!job.source.is_database() || !job.destination.is_database() || job.logs_changes())
    return fail(Errc::kInvalidArgument, "--finish needs databases as both the source and the destination; stop another copy with Ctrl-C");
  const bool is_dumped = job.source.kind == CopyAddress::Kind::kPostgres && job.destination.kind == job.source.kind;
  if (is_dumped && (!options.type_rules.empty() || options.defer_foreign_keys))
    return fail(Errc::kInvalidArgument, "between PostgreSQL servers the schema stays the same; leave out --type and --defer-foreign-keys");
  if (find_move_module() == nullptr)
    return fail(Errc::kInvalidArgument, "--with-schema and --finish need the module `mirror`; build with -DSLUICE_MODULES=all");
  return {};
}

void CopyMove::adopt_options() {
  const CopyOptions& options = job_.options;
  if (!options.with_schema && !options.finish) return;
  json::object& state = attempt_.move.is_object() ? attempt_.move.get_object() : attempt_.move.emplace_object();
  if (options.with_schema) state["with_schema"] = true;
  if (options.defer_foreign_keys) state["defer_foreign_keys"] = true;
  if (!options.type_rules.empty()) state["types"] = json::value_from(options.type_rules);
}

std::vector<std::string> CopyMove::notes() const {
  if (!has_schema()) return {};
  std::vector<std::string> lines = deferred_at_start_.notice();
  lines.insert(lines.begin(), is_dumped_ ? "The schema is copied with pg_dump." : "The schema is translated for the destination.");
  return lines;
}

bool CopyMove::has_schema() const {
  return value_field(attempt_.move, "with_schema") == true;
}

bool CopyMove::is_finished() const {
  return value_field(attempt_.move, "finished") == true;
}

bool CopyMove::has_all_rows() const {
  return value_field(attempt_.move, "has_all_rows") == true;
}

std::unique_ptr<DatabaseMove> CopyMove::open(const std::stop_token& stop) const {
  const Module* const module = find_move_module();
  if (module == nullptr) return nullptr;
  MoveRequest request{.sink = attempt_.run,
                      .from_postgres = job_.source.kind == CopyAddress::Kind::kPostgres,
                      .into_postgres = job_.destination.kind == CopyAddress::Kind::kPostgres,
                      .with_schema = has_schema(),
                      .defer_foreign_keys = value_field(attempt_.move, "defer_foreign_keys") == true,
                      .is_dumped = is_dumped_,
                      .is_new = !job_.options.follow && !new_tables_.empty() && new_tables_.size() == endpoints_.tables().size(),
                      .jobs = job_.options.jobs};
  for (const json::value& rule : array_field(attempt_.move, "types")) request.types.emplace_back(rule.as_string());
  request.act = [this, stop](bool on_sink, const std::string& action, const json::object& arguments) {
    return endpoints_.act(on_sink ? endpoints_.sink() : endpoints_.source(), on_sink ? "destination" : "source", action.c_str(), arguments,
                          stop);
  };
  return module->make_move(console_, std::move(request));
}

Result<void> CopyMove::note(const char* member, json::value value) {
  attempt_.move.as_object()[member] = std::move(value);
  return work_.store(attempt_);
}

Result<void> CopyMove::keep(MoveResult result) {
  result_ = std::move(result);
  if (result_.problems.empty()) return {};
  if (!console_.json() && !result_.text.empty()) console_.print(result_.text + '\n');
  std::ignore = flush_output();
  return fail(move_failure(result_.problems));
}

Result<void> CopyMove::check() {
  if (attempt_.move.is_null() || has_all_rows()) return {};
  const std::unique_ptr<DatabaseMove> move = open();
  if (!move) return fail(Errc::kInvalidArgument, "this copy needs the module `mirror`; build with -DSLUICE_MODULES=all");
  SLUICE_TRY(is_dumped_, move->check());
  SLUICE_TRY(deferred_at_start_, list_deferred(/*with_versions=*/false, {}));
  return {};
}

Result<void> CopyMove::begin(const std::vector<CopiedTable>& tables) {
  if (!is_sql_server(job_.source) || !is_sql_server(job_.destination)) return {};
  for (std::size_t i = 0; i < tables.size(); ++i) {
    if (!tables[i].exists) new_tables_.push_back(endpoints_.tables()[i]);
  }
  if (!has_schema()) return {};
  attempt_.move.as_object()["shapes"] = deferred_at_start_.by_label("shape");
  SLUICE_TRY(MoveResult created, open()->create_tables(endpoints_.tables()));
  // The later stages name again what this one has left out.
  return created.problems.empty() ? Result<void>() : keep(std::move(created));
}

void CopyMove::accompany(CopyWatch& watch) {
  if (attempt_.move.is_null() || !job_.options.follow) return;
  watch.run_beside([this](const Remote& job,
                          const std::stop_token& stop) { return job_.options.finish ? cut_over(job, stop) : prepare_cutover(job, stop); },
                   /*expects_tables=*/!deferred_at_start_.are_all());
}

// A problem does not end the copy, because the source keeps its WAL for a stopped one.
Result<void> CopyMove::prepare_cutover(const Remote& job, const std::stop_token& stop) {
  SLUICE_CHECK(note("compared", nullptr));
  const DeferredRows rows{.create = [&] { return follow_deferred_migrations(stop); }};
  if (deferred_at_start_.are_all()) SLUICE_CHECK(rows.create());
  SLUICE_TRY(MoveResult prepared, deferred_at_start_.are_all() ? open(stop)->build_indexes() : open(stop)->prepare(job, stop, rows));
  if (!has_schema()) return {};
  discard_deferred(stop);  // prepare() has failed if the sink is retired
  if (const Result<void> kept = keep(std::move(prepared)); !kept) {
    console_.report(kept.error());
    console_.warn("The copy still follows the source, but is not ready. Fix the problems, then stop it and run the same command again.");
    return {};
  }
  SLUICE_TRY(const DeferredTables deferred, list_deferred(/*with_versions=*/false, stop));
  SLUICE_CHECK(note("writes", result_.writes));
  if (!deferred_at_start_.are_all()) SLUICE_CHECK(note("compared", json::string(format_rfc3339(system_clock().wall()))));
  if (!console_.json()) console_.print(std::exchange(result_.text, {}));
  std::ignore = flush_output();
  for (const std::string& line : deferred.notice()) console_.warn(line);
  console_.warn("Ready to finish. Stop the application's writes and this copy, then run the same command with --finish.");
  return {};
}

Result<DeferredTables> CopyMove::list_deferred(bool with_versions, const std::stop_token& stop) const {
  if (!has_schema() || !job_.options.follow || job_.source.kind != CopyAddress::Kind::kPostgres) return DeferredTables();
  SLUICE_TRY(json::value listing,
             endpoints_.act(endpoints_.source(), "source", "move", {{"stage", "deferred"}, {"versions", with_versions}}, stop));
  return DeferredTables(std::move(listing));
}

Result<void> CopyMove::follow_deferred_migrations(const std::stop_token& stop) {
  if (!is_dumped_ || value_field(attempt_.move, "switching") == true) return {};
  SLUICE_TRY(const DeferredTables deferred, list_deferred(/*with_versions=*/false, stop));
  if (deferred.tables().empty() || value_field(attempt_.move, "shapes") == deferred.by_label("shape")) return {};
  SLUICE_CHECK(create_deferred(deferred, stop));
  return {};
}

Result<bool> CopyMove::create_deferred(const DeferredTables& deferred, const std::stop_token& stop) {
  const json::array& tables = deferred.tables();
  SLUICE_TRY(const json::value found,
             endpoints_.act(endpoints_.sink(), "destination", "load_target", {{"step", "inspect"}, {"tables", tables}}, stop));
  bool has_rows = false;
  bool lacks_table = false;
  for (std::size_t i = 0; i < tables.size(); ++i) {
    const json::value& table = array_field(found, "tables").at(i);
    lacks_table = lacks_table || value_field(table, "rows").is_null();
    if (number_or_zero(table, "rows") == 0) continue;
    has_rows = true;
    const bool is_ours = value_field(value_field(attempt_.move, "deferred"), DeferredTables::label(tables[i])).is_string();
    if (is_ours || attempt_.replaces || job_.options.replace) continue;
    return fail(Error(CopyErrc::kNotEmpty, fmt::format("table {} is still to be copied, but already has rows", text_field(table, "name")))
                    .with("hint", "Add --replace to overwrite them."));
  }
  const json::array migrated = deferred.migrated_since(value_field(attempt_.move, "shapes"));
  if (!migrated.empty() && is_dumped_)
    SLUICE_CHECK(endpoints_.act(endpoints_.sink(), "destination", "move", {{"stage", "drop"}, {"tables", migrated}}, stop));
  if ((lacks_table || !migrated.empty()) && is_dumped_) {
    SLUICE_TRY(MoveResult created, open(stop)->create_tables(tables));
    SLUICE_CHECK(keep(std::move(created)));
  }
  SLUICE_CHECK(note("shapes", deferred.by_label("shape")));
  return has_rows;
}

Result<void> CopyMove::copy_deferred(const DeferredTables& deferred, const std::stop_token& stop) {
  SLUICE_TRY(const bool has_rows, create_deferred(deferred, stop));
  SLUICE_CHECK(note("deferred", deferred.by_label("version")));
  const std::int64_t edition = job_.edition_of(attempt_);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread is at work
  if (edition != job_.request.edition) setenv(kEditionVariable, std::to_string(edition).c_str(), /*replace=*/1);
  SLUICE_TRY(deferred_result_, run_child_copy(deferred.copy_arguments(job_, has_rows), work_.path(), stop));
  if (job_.destination.kind == CopyAddress::Kind::kPostgres)
    SLUICE_CHECK(endpoints_.act(endpoints_.sink(), "destination", "move", {{"stage", "analyze"}, {"tables", deferred.tables()}}, stop));
  return {};
}

Result<void> CopyMove::empty_deferred(const std::stop_token& stop) {
  const json::value& loaded = value_field(attempt_.move, "deferred");
  if (loaded.is_null() || attempt_.replaces || value_field(attempt_.move, "switching") == true) return {};
  SLUICE_TRY(const DeferredTables deferred, list_deferred(/*with_versions=*/false, stop));
  json::array tables;
  for (const json::value& table : deferred.tables()) {
    if (value_field(loaded, DeferredTables::label(table)).is_string()) tables.push_back(table);
  }
  if (tables.empty()) return {};
  SLUICE_CHECK(endpoints_.act(endpoints_.sink(), "destination", "load_target", {{"step", "truncate"}, {"tables", tables}}, stop));
  return note("deferred", nullptr);
}

void CopyMove::discard_deferred(const std::stop_token& stop) {
  if (const Result<void> emptied = empty_deferred(stop); !emptied)
    console_.warn("Empty a table that --finish has copied before you give it a replica identity. This command could not: " +
                  emptied.error().message());
}

Result<MoveResult> CopyMove::finish_unfollowed(const DeferredRows& rows, const std::stop_token& stop) {
  const auto require_quiet = [&](const char* hint) -> Result<void> {
    SLUICE_TRY(const std::string written, rows.find_written());
    if (written.empty()) return {};
    return fail(Error(CopyErrc::kFailed, fmt::format("the source is still being written: {} changed", written)).with("hint", hint));
  };
  if (value_field(attempt_.move, "switching") != true) {
    SLUICE_CHECK(rows.copy());
    if (const Result<void> quiet = require_quiet(kStopWritesHint); !quiet) {
      rows.discard();
      return fail(quiet.error());
    }
    SLUICE_CHECK(note("switching", true));
  }
  SLUICE_TRY(MoveResult completed, open(stop)->complete(rows.tables));
  SLUICE_CHECK(require_quiet(kStartOverHint));
  return completed;
}

Result<void> CopyMove::cut_over(const Remote& job, const std::stop_token& stop) {
  const bool is_compared = value_field(attempt_.move, "compared").is_string();
  SLUICE_TRY(const DeferredTables deferred, list_deferred(/*with_versions=*/true, stop));
  DeferredRows rows{.tables = deferred.tables()};
  rows.copy = [&] {
    Result<void> copied = copy_deferred(deferred, stop);
    if (!copied) discard_deferred({});  // also after Ctrl-C
    return copied;
  };
  rows.discard = [&] { discard_deferred(stop); };
  rows.find_written = [&]() -> Result<std::string> {
    SLUICE_TRY(const DeferredTables now, list_deferred(/*with_versions=*/true, stop));
    const std::string written = now.written_since(value_field(attempt_.move, "deferred"));
    // A row that existed only during the copy leaves the versions equal.
    return written.empty() && number_or_zero(deferred_result_, "rows") > now.rows() ? "a table that cannot be followed" : written;
  };
  SLUICE_TRY(MoveResult finished, deferred.are_all()
                                      ? finish_unfollowed(rows, stop)
                                      : open(stop)->finish(job, stop, is_compared, value_field(attempt_.move, "writes"), rows));
  SLUICE_CHECK(keep(std::move(finished)));
  std::string text;
  if (!rows.tables.empty()) {
    text = fmt::format("Copied {} that could not be followed.\n", counted_noun(rows.tables.size(), "table"));
    json::array& names = result_.json["copied_at_finish"].emplace_array();
    for (const json::value& table : rows.tables) names.emplace_back(DeferredTables::label(table));
  }
  if (is_compared)
    text += fmt::format("The {}rows were found equal at {}Z.\n", text.empty() ? "" : "followed ",
                        text_field(attempt_.move, "compared").substr(0, 19));
  result_.text.insert(0, text);
  return note("finished", true);
}

void CopyMove::restore_suspended(bool validates, std::vector<std::string>& warnings) {
  if (!job_.source.is_database() || job_.destination.kind != CopyAddress::Kind::kPostgres) return;
  for (const char* step : {"restore", "validate"}) {
    const Result<json::value> done = endpoints_.act(endpoints_.sink(), "destination", "load_target", {{"step", step}});
    if (!done)
      return warnings.push_back("any triggers and foreign keys that the copy has suspended are not restored: " + done.error().message());
    for (const json::value& problem : array_field(*done, "problems"))
      warnings.push_back(fmt::format("{}. {}", text_field(problem, "text"), text_field(problem, "hint")));
    if (!validates || value_field(*done, "validates") == false) return;
  }
}

void CopyMove::add_left_out(const std::string& what) {
  json::value& listed = result_.json["left_out"];
  (listed.is_array() ? listed.get_array() : listed.emplace_array()).emplace_back(what);
  result_.text += fmt::format("Left out: {}.\n", printable(what));
}

// connectors/lib/mongodb/definitions.hpp describes the actions.
Result<void> CopyMove::copy_mongodb_definitions() {
  for (json::value cursor = json::object(); cursor.is_object();) {
    SLUICE_TRY(const json::value read, endpoints_.act(endpoints_.source(), "source", "definitions", {{"cursor", cursor}}));
    SLUICE_TRY(const json::value applied, endpoints_.act(endpoints_.sink(), "destination", "definitions", {{"sluice_relayed", read}}));
    for (const json::value* response : {&read, &applied}) {
      for (const json::value& what : array_field(*response, "left_out")) add_left_out(std::string(what.as_string()));
    }
    cursor = value_field(read, "cursor");
  }
  return {};
}

Result<void> CopyMove::end_following() {
  if (!is_between_mongodb(job_)) return {};
  if (is_finished()) return copy_mongodb_definitions();
  add_left_out("any indexes, validators, caps and views, until --finish adds them");
  return {};
}

Result<void> CopyMove::complete(std::vector<std::string>& warnings) {
  if (is_between_mongodb(job_)) {
    attempt_.move = json::object();
    SLUICE_CHECK(note("has_all_rows", true));
    return copy_mongodb_definitions();
  }
  if (!job_.source.is_database() || !is_sql_server(job_.destination)) return {};
  const std::unique_ptr<DatabaseMove> move = is_sql_server(job_.source) ? open() : nullptr;
  if (!move) {
    restore_suspended(/*validates=*/true, warnings);
    return {};
  }
  // Without a schema, the completion uses only the destination, so the source can describe its tables meanwhile.
  std::packaged_task<Result<std::vector<std::string>>(std::stop_token)> list_left_out(
      [this](const std::stop_token& stop) { return open(stop)->list_left_out(new_tables_); });
  auto listed = list_left_out.get_future();
  std::jthread lister;
  if (!has_schema() && !new_tables_.empty()) lister = std::jthread(std::move(list_left_out));
  SLUICE_TRY(MoveResult completed, move->complete(endpoints_.tables()));
  SLUICE_CHECK(keep(std::move(completed)));
  if (!lister.joinable()) return {};
  // The copy is complete, whether or not the source can describe its tables.
  const Result<std::vector<std::string>> kinds = listed.get();
  if (kinds && kinds->empty()) return {};
  const std::vector<std::string> named = kinds.value_or(std::vector<std::string>{"any indexes, constraints, defaults and other objects"});
  result_.json["left_out"] = json::value_from(named);
  result_.text += fmt::format("Left out: {}. --with-schema copies the whole schema.\n", fmt::join(named, ", "));
  return {};
}

void CopyMove::release(std::vector<std::string>& warnings) {
  if (attempt_.move.is_null()) return;
  for (const json::value& warning : array_field(deferred_result_, "warnings")) warnings.emplace_back(warning.as_string());
  const json::object stage{{"stage", "release"}};
  if (job_.options.follow && job_.source.kind == CopyAddress::Kind::kPostgres) {
    if (const auto dropped = endpoints_.act(endpoints_.source(), "source", "move", stage); !dropped) {
      warnings.push_back(fmt::format("{0}. Run there, if they still exist: SELECT pg_drop_replication_slot('{1}'); DROP PUBLICATION {1};",
                                     dropped.error().message(), attempt_.slot));
    }
  }
  if (job_.destination.kind != CopyAddress::Kind::kPostgres) return;
  if (const auto dropped = endpoints_.act(endpoints_.sink(), "destination", "move", stage); !dropped)
    warnings.push_back("cannot drop the table sluice_move: " + dropped.error().message());
}

}  // namespace sluice::app

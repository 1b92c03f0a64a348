// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/move/copied_database.hpp"

#include <algorithm>
#include <future>

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/modules/mirror/commands/verify.hpp"
#include "runtime/modules/mirror/move/cutover.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

// A sink that builds the primary key of a large table shows no progress meanwhile. The copy itself reports a connector that fails.
constexpr std::uint32_t kCopyMirrorTimeoutSeconds = 86'400;

std::vector<MirroredTable> copied_tables(const json::array& names) {
  std::vector<MirroredTable> tables;
  for (const json::value& name : names) tables.push_back({.schema = raw_field(name, "schema"), .name = raw_field(name, "name")});
  return tables;
}

class CopiedDatabase final : public DatabaseMove {
 public:
  CopiedDatabase(const Console& console, MoveRequest request)
      : console_(console),
        request_(std::move(request)),
        options_{.with_schema = request_.with_schema,
                 .types = request_.types,
                 .defer_foreign_keys = request_.defer_foreign_keys,
                 .requires_dump = true,
                 .is_probed = request_.is_dumped,
                 .is_new = request_.is_new,
                 .jobs = request_.jobs},
        ends_{.from_postgres = request_.from_postgres, .into_postgres = request_.into_postgres} {
    ends_.act = [this](mirror::Side side, const std::string& action, const json::object& arguments) {
      return request_.act(side == mirror::Side::kTarget, action, arguments);
    };
    ends_.relay = [this](json::object arguments) -> Result<json::value> {
      // The sink dumps its database meanwhile, and keeps the output. The stage itself reports any error.
      std::future<Result<json::value>> dumped;
      if (const json::value* const is_new = arguments.if_contains("is_new");
          is_new != nullptr && *is_new == false && !arguments.contains("next"))
        dumped = std::async(std::launch::async, request_.act, /*on_sink=*/true, "move", json::object{{"stage", "dump"}});
      SLUICE_TRY(json::value relayed, request_.act(/*on_sink=*/false, "move", arguments));
      if (dumped.valid()) dumped.wait();
      arguments["sluice_relayed"] = std::move(relayed);
      return request_.act(/*on_sink=*/true, "move", arguments);
    };
  }

  Result<bool> check() override {
    std::future<Result<json::value>> locks;
    if (request_.from_postgres && request_.with_schema && !console_.json())
      locks = std::async(std::launch::async, request_.act, /*on_sink=*/false, "move", json::object{{"stage", "locks"}});
    SLUICE_TRY(const Move move, Move::open(ends_, {}, options_));
    // The next stage reports any error of the source.
    if (locks.valid()) announce_locks(locks.get().value_or(json::value()));
    return move.is_dumped();
  }

  Result<MoveResult> create_tables(const json::array& tables) override {
    SLUICE_TRY(Move move, Move::open(ends_, copied_tables(tables), options_));
    SLUICE_CHECK(move.create_tables());
    return result_of(move.report(), /*is_compared=*/false);
  }

  Result<MoveResult> build_indexes() override {
    SLUICE_TRY(Move move, Move::open(ends_, {}, options_));
    if (move.is_dumped()) SLUICE_CHECK(move.build_indexes());
    return result_of(move.report(), /*is_compared=*/false);
  }

  Result<MoveResult> complete(const json::array& tables) override {
    SLUICE_TRY(Move move, Move::open(ends_, copied_tables(tables), options_));
    SLUICE_CHECK(move.switch_over(Move::Switch::kWhole));
    SLUICE_CHECK(move.validate());
    SLUICE_CHECK(move.compare());
    return result_of(move.report(), move.is_dumped());
  }

  Result<std::vector<std::string>> list_left_out(const json::array& tables) override {
    SLUICE_TRY(const std::vector<TableSchema> schemas, describe_tables(ends_, copied_tables(tables), /*surveys=*/false));
    std::vector<std::string> kinds;
    const auto add = [&](const char* one, const char* several, std::initializer_list<std::string_view> lists, const auto& counts) {
      std::ptrdiff_t count = 0;
      for (const TableSchema& schema : schemas) {
        for (const std::string_view list : lists) count += std::ranges::count_if(array_field(schema.description, list), counts);
      }
      if (count > 0) kinds.push_back(fmt::format("{} {}", count, count == 1 ? one : several));
    };
    const auto any = [](const json::value&) { return true; };
    add("index", "indexes", {"indexes"}, [](const json::value& index) { return value_field(index, "primary") != true; });
    add("constraint", "constraints", {"checks", "foreign_keys"}, any);
    add("default", "defaults", {"columns"}, [](const json::value& column) { return !raw_field(column, "default").empty(); });
    add("sequence", "sequences", {"columns"}, [](const json::value& column) {
      return !std::set<std::string>{"", "none"}.contains(raw_field(value_field(column, "sequence"), "kind"));
    });
    add("view, trigger or other object", "views, triggers or other objects", {"notes", "database_notes"}, any);
    return kinds;
  }

  Result<MoveResult> prepare(const Remote& job, const std::stop_token& stop, const DeferredRows& deferred) override {
    SLUICE_TRY(const RemoteMirror mirror, open_mirror(job, stop));
    SLUICE_TRY(const bool is_sql, carries_schema(mirror));
    if (!is_sql) return MoveResult();
    Cutover cutover(console_, mirror, ends_, {.move = options_, .is_copy = true, .deferred = deferred});
    SLUICE_CHECK(cutover.prepare());
    MoveResult result = result_of(cutover.report(), /*is_compared=*/false);
    result.writes = cutover.writes();
    return result;
  }

  Result<MoveResult> finish(const Remote& job, const std::stop_token& stop, bool is_compared, const json::value& writes,
                            const DeferredRows& deferred) override {
    SLUICE_TRY(const RemoteMirror mirror, open_mirror(job, stop));
    SLUICE_TRY(const bool is_sql, carries_schema(mirror));
    if (!is_sql) return verify(mirror);
    MoveOptions options = options_;
    options.is_prepared = is_compared;
    Cutover cutover(console_, mirror, ends_,
                    {.move = options, .skip_verify = is_compared, .is_copy = true, .writes = writes, .deferred = deferred});
    SLUICE_CHECK(cutover.switch_over());
    MoveResult result = result_of(cutover.report(), cutover.is_dumped());
    result.json["verification"] = cutover.verification();
    if (const std::optional<WrittenTables>& written = cutover.written(); written && result.problems.empty()) {
      result.text.insert(0, written->text());
      result.json["not_compared_again"] = json::value_from(written->skipped);
    }
    return result;
  }

 private:
  void announce_locks(const json::value& response) const {
    for (const json::value& lock : array_field(response, "locks")) {
      const std::uint64_t others = number_or_zero(lock, "tables") - 1;
      console_.warn(fmt::format("The move waits for {} at the source to release its exclusive lock on table {}{}.",
                                raw_field(lock, "owner"), raw_field(lock, "table"),
                                others == 0 ? "" : fmt::format(" and {} more", others)));
    }
  }

  [[nodiscard]] Result<RemoteMirror> open_mirror(const Remote& job, const std::stop_token& stop) const {
    return RemoteMirror::open(
        job, {.source = "source", .sink = request_.sink, .tables = {}, .timeout_seconds = kCopyMirrorTimeoutSeconds, .jobs = request_.jobs},
        stop);
  }

  // Ends a copy whose destination has no cut-over.
  [[nodiscard]] Result<MoveResult> verify(const RemoteMirror& mirror) const {
    SLUICE_TRY(const std::vector<MirroredTable> tables, mirror.tables());
    SLUICE_CHECK(mirror.catch_up(tables));
    SLUICE_TRY(const Verification verification, verify_mirror(console_, mirror, mirror.options()));
    MoveResult result{.json = {{"verification", verification.json}}, .text = verification.summary};
    if (!verification.equal) {
      result.problems.push_back(json::object{{"text", "the destination is not known to equal the source"}, {"hint", kCopyAgainHint}});
    }
    return result;
  }

  [[nodiscard]] MoveResult result_of(const MoveReport& report, bool is_compared) const {
    MoveResult result{.text = report.notes_text(), .problems = report.problems()};
    if (!options_.with_schema && report.notes().empty()) return result;
    result.json = {{"statements", report.statements()}, {"not_carried_over", report.notes()}};
    if (is_compared && report.notes().empty() && report.problems().empty()) result.text = "The schemas are equal.\n";
    return result;
  }

  const Console& console_;
  const MoveRequest request_;
  const MoveOptions options_;
  MoveEnds ends_;
};

}  // namespace

std::unique_ptr<DatabaseMove> make_copied_database(const Console& console, MoveRequest request) {
  return std::make_unique<CopiedDatabase>(console, std::move(request));
}

}  // namespace sluice::app

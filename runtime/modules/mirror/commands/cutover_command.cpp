// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "runtime/modules/mirror/move/cutover.hpp"

namespace sluice::app {
namespace {

Result<MoveEnds> ends_in_daemon(const RemoteMirror& mirror) {
  MoveEnds ends{.act = std::bind_front(&RemoteMirror::act, &mirror)};
  ends.relay = [&mirror](boost::json::object arguments) {
    arguments["sluice_relay"] = mirror.options().source;
    return mirror.act(mirror::Side::kTarget, "move", arguments);
  };
  SLUICE_TRY(ends.from_postgres, mirror.has_action(mirror::Side::kSource, "move"));
  SLUICE_TRY(ends.into_postgres, mirror.has_action(mirror::Side::kTarget, "move"));
  return ends;
}

std::string cutover_outcome(Cutover& cutover, const CutoverOptions& options, const std::string& sink) {
  const MoveReport& report = cutover.report();
  const std::size_t count = report.statements().size();
  const bool is_ok = report.problems().empty();
  if (!cutover.has_applied()) {
    const bool has_work = is_ok && (!cutover.is_retired() || count > 0);
    return fmt::format("Nothing was changed.{}\n",
                       has_work ? fmt::format(" Pass --yes to stop connector {} for good and run {} statements.", sink, count) : "");
  }
  const char* const next = !is_ok             ? "Fix the problems and run the command again. It skips what is done."
                           : options.prepares ? "To cut over, stop the application's writes, and run the command with --yes --skip-verify."
                                              : "Start the application on the target, then remove both connectors.";
  const char* const state =
      options.prepares ? "is still running" : "is paused, and marked in the target so that it cannot write there again";
  return fmt::format("Ran {} of {} statements. Connector {} {}.\n{}\n", report.count_statements("done"), count, sink, state, next);
}

}  // namespace

Result<ExitCode> mirror_cutover(const Console& console, const ServerOptions& server, const MirrorOptions& options,
                                const CutoverOptions& chosen) {
  for (const std::string& text : chosen.types) SLUICE_CHECK(TypeRule::parse(text));
  SLUICE_TRY(const RemoteMirror mirror, RemoteMirror::open(server, options));
  SLUICE_TRY(const bool is_supported, carries_schema(mirror));
  if (!is_supported) {
    return fail(Errc::kInvalidArgument, "a cut-over needs postgres_cdc_source or mysql_cdc_source, and postgres_sink or mysql_sink");
  }
  SLUICE_TRY(MoveEnds ends, ends_in_daemon(mirror));
  Cutover cutover(console, mirror, std::move(ends),
                  {.move = {.types = chosen.types, .defer_foreign_keys = chosen.defer_foreign_keys, .jobs = options.jobs},
                   .skip_verify = chosen.skip_verify});
  SLUICE_CHECK(chosen.confirmed ? cutover.switch_over() : chosen.prepares ? cutover.prepare() : cutover.rehearse());
  const MoveReport& report = cutover.report();
  console.print_result(boost::json::object{{"source", options.source},
                                           {"sink", options.sink},
                                           {"ok", report.problems().empty()},
                                           {"applied", cutover.has_applied()},
                                           {"sink_retired", cutover.is_retired()},
                                           {"verification", cutover.verification()},
                                           {"statements", report.statements()},
                                           {"not_carried_over", report.notes()},
                                           {"problems", report.problems()}},
                       report.notes_text() + '\n' + report.problems_text() + cutover_outcome(cutover, chosen, options.sink));
  return report.problems().empty() ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app

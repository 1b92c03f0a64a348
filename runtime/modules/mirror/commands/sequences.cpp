// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/modules/mirror/move/table_schema.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

bool has_failed(const json::value& change) {
  return raw_field(change, "result") == "failed";
}

// Gives a sequence to each column of the target that lacks one and has no other default.
Result<void> create_sequences(const RemoteMirror& mirror, const MirroredTable& table) {
  json::object arguments = table.arguments();
  SLUICE_TRY(const json::value description, mirror.act(mirror::Side::kSource, "schema", arguments));
  arguments["table"] = description;
  arguments["stage"] = "sequences";
  arguments["apply"] = true;
  SLUICE_TRY(const auto created, mirror.act(mirror::Side::kTarget, "cutover", arguments));
  const json::array& statements = array_field(created, "statements");
  const auto* const failed = std::ranges::find_if(statements, has_failed);
  if (failed == statements.end()) return {};
  return fail(http::Errc::kRemote, "the sequence could not be created: " + raw_field(*failed, "problem"));
}

Result<json::array> set_sequences(const RemoteMirror& mirror, const MirroredTable& table, const json::array& sequences) {
  json::object arguments = table.arguments();
  arguments["sequences"] = sequences;
  SLUICE_TRY(const auto target, mirror.act(mirror::Side::kTarget, "set_sequences", arguments));
  const json::array& results = array_field(target, "sequences");
  if (results.size() != sequences.size()) return fail(http::Errc::kProtocol, "the response to action set_sequences is incomplete");
  return results;
}

Result<void> retry_with_new_sequences(const RemoteMirror& mirror, const MirroredTable& table, const json::array& sequences,
                                      json::array& results) {
  SLUICE_TRY(const bool can_create, carries_schema(mirror));
  if (!can_create) return {};
  const Result<void> created = create_sequences(mirror, table);
  SLUICE_TRY(const json::array again, set_sequences(mirror, table, sequences));
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (has_failed(results[i])) results[i] = again[i];
    if (has_failed(results[i]) && !created) results[i].get_object()["problem"] = created.error().message();
  }
  return {};
}

Result<void> advance_sequences(const RemoteMirror& mirror, const MirroredTable& table, json::array& changes) {
  SLUICE_TRY(const auto source, mirror.act(mirror::Side::kSource, "sequences", table.arguments()));
  const json::array& sequences = array_field(source, "sequences");
  if (sequences.empty()) return {};
  SLUICE_TRY(json::array results, set_sequences(mirror, table, sequences));
  if (std::ranges::any_of(results, has_failed)) SLUICE_CHECK(retry_with_new_sequences(mirror, table, sequences, results));
  for (std::size_t i = 0; i < sequences.size(); ++i) {
    json::object change{{"table", table.label()}, {"source", value_field(sequences[i], "last_value")}};
    for (const char* name : {"column", "name", "result", "before", "after", "problem"}) change[name] = value_field(results[i], name);
    changes.push_back(std::move(change));
  }
  return {};
}

std::string sequences_text(const json::array& changes) {
  if (changes.empty()) return "No mirrored column has a sequence.\n";
  Table table({"TABLE", "COLUMN", "SOURCE", "TARGET BEFORE", "TARGET NOW", "RESULT"});
  for (const json::value& change : changes) {
    const std::string result = text_field(change, "result");
    table.add({text_field(change, "table"), text_field(change, "column"), text_field(change, "source"), text_field(change, "before"),
               text_field(change, "after"), result == "failed" ? "failed: " + text_field(change, "problem") : result});
  }
  return table.text();
}

}  // namespace

Result<ExitCode> mirror_sequences(const Console& console, const ServerOptions& server, const MirrorOptions& options) {
  SLUICE_TRY(const RemoteMirror mirror, RemoteMirror::open(server, options));
  SLUICE_TRY(const bool has_sequences, mirror.has_action(mirror::Side::kTarget, "set_sequences"));
  if (!has_sequences) return fail(Errc::kInvalidArgument, fmt::format("the target of connector {} has no sequences", options.sink));
  SLUICE_TRY(const auto tables, mirror.tables());
  json::array changes;
  for (const MirroredTable& table : tables) {
    if (const Result<void> done = advance_sequences(mirror, table, changes); !done) {
      changes.push_back(json::object{{"table", table.label()}, {"result", "failed"}, {"problem", done.error().message()}});
    }
  }
  const bool ok = std::ranges::none_of(changes, has_failed);
  const std::string text = sequences_text(changes);
  console.print_result(json::object{{"source", options.source}, {"sink", options.sink}, {"ok", ok}, {"sequences", std::move(changes)}},
                       text);
  return ok ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app

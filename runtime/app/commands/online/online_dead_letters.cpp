// SPDX-License-Identifier: Apache-2.0
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <optional>

#include <fmt/format.h>

#include "core/entry/limits.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/app/commands/offline/stopped_source_retry.hpp"
#include "runtime/app/commands/offline/stored_dead_letters.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/online.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/client_config.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::size_t kReasonColumns = 60;
constexpr std::uint64_t kListedDeadLetters = 100;

std::string dead_letter_note(const json::value& row) {
  if (text_field(row, "replaced") == "true") return "(replaced) ";
  if (text_field(row, "retried") == "true") return "(retried) ";
  return value_field(row, "replaces").is_null() ? "" : fmt::format("(edit of {}) ", text_field(row, "replaces"));
}

void print_dead_letters(const Console& console, const json::value& answer) {
  Table table({"OFFSET", "FAILED AT", "FROM", "CLASS", "CODE", "ATTEMPTS", "ERROR"});
  for (const json::value& row : array_field(answer, "dead_letters")) {
    const json::value& reason = value_field(row, "reason");
    const json::value& source = value_field(row, "source");
    table.add({text_field(row, "offset"), text_field(reason, "failed_at"),
               fmt::format("{}/{}@{}", text_field(source, "topic"), text_field(source, "partition"), text_field(source, "offset")),
               text_field(reason, "class"), text_field(reason, "code"), text_field(reason, "attempts"),
               dead_letter_note(row) + shorten(text_field(reason, "text"), kReasonColumns)});
  }
  console.print(table.empty() ? "no dead letters\n" : table.text());
}

Result<std::string> read_edited_payload(const std::filesystem::path& file) {
  if (file != "-") return files::read(file, entry::kRecordBytesMax);
  std::string payload(std::size_t{entry::kRecordBytesMax} + 1, '\0');
  payload.resize(std::fread(payload.data(), 1, payload.size(), stdin));
  if (std::ferror(stdin) != 0) return fail(Errc::kIo, "cannot read standard input");
  if (payload.size() > entry::kRecordBytesMax)
    return fail(Errc::kLimit, fmt::format("standard input exceeds the limit of {} bytes", entry::kRecordBytesMax));
  return payload;
}

Result<json::value> request_dead_letter_list(const ServerOptions& server, const DeadLetterList& options) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  std::string target =
      connector_target(options.connector) + fmt::format("/dead-letters?limit={}", options.limit.value_or(kListedDeadLetters));
  if (options.offset) target += fmt::format("&offset={}", *options.offset);
  return remote.get(target);
}

// Reads the data directory if no daemon responds.
Result<json::value> find_dead_letter_list(const ServerOptions& server, const DeadLetterList& options) {
  auto response = request_dead_letter_list(server, options);
  if (response || !response.error().is(http::Errc::kNoDaemon) || !server.server.empty()) return response;
  SLUICE_TRY(const auto daemon, config::load_client_config(server.config, config::process_environment()));
  if (!holds_standalone_log(daemon.data_dir)) return response;
  return read_stored_dead_letters(daemon.data_dir, options.connector, Offset(options.offset.value_or(0)),
                                  options.limit.value_or(kListedDeadLetters));
}

Result<json::value> request_retry(const ServerOptions& server, const std::string& connector, const pipeline::SourceRetryRequest& request) {
  constexpr std::chrono::hours kRetryTimeout{1};  // a source responds when it has stored the records
  SLUICE_TRY(const Remote remote, Remote::find(server));
  json::object body;
  if (request.only) body["offset"] = request.only->value();
  if (request.force) body["force"] = true;
  return remote.post(connector_target(connector) + "/dead-letters/retry", body, kRetryTimeout);
}

}  // namespace

Result<ExitCode> dead_letter_list(const Console& console, const ServerOptions& server, const DeadLetterList& options) {
  SLUICE_TRY(const auto answer, find_dead_letter_list(server, options));
  if (console.json()) {
    console.print_json(answer);
  } else {
    print_dead_letters(console, answer);
  }
  return ExitCode::kOk;
}

Result<ExitCode> dead_letter_show(const Console& console, const ServerOptions& server, const std::string& connector, std::uint64_t offset) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.get(connector_target(connector) + fmt::format("/dead-letters/{}", offset)));
  console.print_json(answer);
  return ExitCode::kOk;
}

Result<ExitCode> dead_letter_retry(const Console& console, const ServerOptions& server, const std::string& connector,
                                   std::optional<std::uint64_t> only, bool force) {
  const pipeline::SourceRetryRequest request{.only = only ? std::optional(Offset(*only)) : std::nullopt, .force = force};
  auto response = request_retry(server, connector, request);
  const bool is_stopped = !response && response.error().is(http::Errc::kNoDaemon) && server.server.empty();
  if (is_stopped) {
    SLUICE_TRY(const auto report, retry_stopped_source(server.config, connector, request));
    if (report) response = json::value(http::source_retry_json(*report));
  }
  SLUICE_TRY(const json::value answer, std::move(response));
  const std::uint64_t taken = number_or_zero(answer, "taken");
  if (value_field(answer, "left").is_null()) {
    console.print_result(answer, fmt::format("{} dead letter(s) queued for redelivery to {}\n", taken, connector));
    return ExitCode::kOk;
  }
  std::string text = fmt::format("{} dead letter(s) of {} retried, {} left\n", taken, connector, text_field(answer, "left"));
  if (taken > 0) text += fmt::format("The sinks get them {}after the newer records.\n", is_stopped ? "in the next run, " : "");
  for (const json::value& problem : array_field(answer, "problems"))
    text += fmt::format("dead letter {}: {}\n", text_field(problem, "offset"), text_field(problem, "text"));
  console.print_result(answer, text);
  return array_field(answer, "problems").empty() ? ExitCode::kOk : ExitCode::kFailure;
}

Result<ExitCode> dead_letter_edit(const Console& console, const ServerOptions& server, const DeadLetterEdit& edit) {
  json::object body;
  if (edit.key) http::put_bytes(body, "key", as_bytes(*edit.key));
  if (edit.payload) http::put_bytes(body, "payload", as_bytes(*edit.payload));
  if (!edit.payload_file.empty()) {
    SLUICE_TRY(const std::string payload, read_edited_payload(edit.payload_file));
    http::put_bytes(body, "payload", as_bytes(payload));
  }
  if (body.empty()) return fail(Errc::kInvalidArgument, "nothing to change; give --payload, --payload-file or --key");
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto response, remote.post(connector_target(edit.connector) + fmt::format("/dead-letters/{}/edit", edit.offset), body));
  console.print_result(response, fmt::format("Dead letter {0} replaces {1}.\n"
                                             "To retry only this one: sluice dlq retry {2} --offset {0}\n"
                                             "To retry all waiting dead letters: sluice dlq retry {2}\n",
                                             text_field(response, "offset"), edit.offset, edit.connector));
  return ExitCode::kOk;
}

Result<ExitCode> dead_letter_purge(const Console& console, const ServerOptions& server, const std::string& connector, bool confirmed) {
  return topic_purge(console, server, {client::to_string(pipeline::dead_letter_topic(connector)), confirmed});
}

}  // namespace sluice::app

// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/online_definitions.hpp"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/text_input.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/definitions/document.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

std::string definition_target(std::string_view key) {
  return "/api/v1/definitions/" + http::encode_component(key);
}

// Reports the daemon's findings as `sluice check` does: one per line, under the name of the user's file.
Error localize_findings(Error error, const std::string& file) {
  const std::pair<std::string, std::string> invalid("code", "config.invalid");
  if (std::ranges::count(error.context(), invalid) == 0) return error;
  std::vector<std::string> findings;
  std::istringstream lines(error.message());
  for (std::string line; std::getline(lines, line);)
    findings.push_back(printable(line.starts_with("definition:") ? file + line.substr(line.find(':')) : line));
  return {config::Errc::kInvalid, fmt::format("{}", fmt::join(findings, "\n"))};
}

void print_applied(const Console& console, const json::value& response, bool dry_run) {
  const std::string action = text_field(response, "action");
  for (const json::value& change : array_field(response, "changes")) {
    for (const auto& [sign, side] : {std::pair('-', "before"), std::pair('+', "after")}) {
      const json::value& value = value_field(change, side);
      if (value.is_null() || (!dry_run && action != "updated")) continue;
      console.print(fmt::format("{} {} = {}\n", sign, text_field(change, "path"), printable(definitions::toml_value(value))));
    }
  }
  const char* verb = action == "unchanged" ? "is" : dry_run ? "would be" : "was";
  console.print(fmt::format("{} {} {} (version {})\n", text_field(response, "key"), verb, action, text_field(response, "version")));
  for (const json::value& warning : array_field(response, "warnings")) {
    if (warning.is_string()) console.warn(printable(warning.get_string()));
  }
}

Result<ExitCode> send_change(const Console& console, const Remote& remote, http::Call call, json::object body,
                             const DefinitionOptions& options) {
  body["dry_run"] = options.dry_run;
  if (options.expected_version) body["expected_version"] = *options.expected_version;
  call.body = json::serialize(body);
  const auto fetched = remote.fetch(call);
  if (!fetched) return fail(localize_findings(fetched.error(), options.target));
  boost::system::error_code error;
  const json::value response = json::parse(fetched->body, error);
  if (error) return fail(http::Errc::kProtocol, "the response is not JSON: " + error.message());
  if (console.json()) {
    console.print_json(response);
  } else {
    print_applied(console, response, options.dry_run);
  }
  return ExitCode::kOk;
}

Result<json::object> definition_body(const std::string& file) {
  SLUICE_TRY(const std::string text, read_document(file));
  json::object body;
  body["definition"] = text;
  return body;
}

}  // namespace

Result<ExitCode> connector_validate(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  SLUICE_TRY(const auto body, definition_body(options.target));
  SLUICE_TRY(const auto response, remote.post("/api/v1/validate", body));
  const bool valid = text_field(response, "valid") == "true";
  if (console.json()) {
    console.print_json(response);
  } else {
    for (const json::value& row : array_field(response, "findings")) {
      const std::string position =
          value_field(row, "line").is_null() ? "" : fmt::format(":{}:{}", text_field(row, "line"), text_field(row, "column"));
      console.print(
          fmt::format("{}{}: {}: {}\n", printable(options.target), position, text_field(row, "severity"), text_field(row, "message")));
    }
    if (valid) console.print(fmt::format("{} is valid\n", text_field(response, "key")));
  }
  return valid ? ExitCode::kOk : ExitCode::kConfigInvalid;
}

Result<ExitCode> connector_create(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  SLUICE_TRY(const auto body, definition_body(options.target));
  return send_change(console, remote, {.method = "POST", .target = "/api/v1/definitions"}, body, options);
}

Result<ExitCode> connector_apply(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  SLUICE_TRY(const auto body, definition_body(options.target));
  SLUICE_TRY(const auto document, definitions::require_document(body.at("definition"), options.target));
  if (!config::is_connector_key(document.text("key"))) {
    return fail(config::Errc::kInvalid,
                printable(options.target) + ": error: `key` must be set to a name of lower-case letters, digits and single underscores");
  }
  return send_change(console, remote, {.method = "PUT", .target = definition_target(document.text("key"))}, body, options);
}

Result<ExitCode> connector_diff(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  return connector_apply(console, remote, {.target = options.target, .dry_run = true});
}

Result<ExitCode> connector_show(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  const std::string suffix = options.version ? fmt::format("/versions/{}", *options.version) : "";
  SLUICE_TRY(const auto response, remote.get(definition_target(options.target) + suffix));
  const json::string* toml = value_field(response, "toml").if_string();
  if (console.json() || toml == nullptr) {
    console.print_json(response);
    return ExitCode::kOk;
  }
  const std::string source =
      value_field(response, "file").is_null() ? "version " + text_field(response, "version") : text_field(response, "file");
  console.print(fmt::format("# managed by {}, {}\n{}", text_field(response, "managed_by"), source, std::string_view(*toml)));
  if (value_field(response, "config_rejected").is_string()) {
    console.warn("the latest change was rejected and is not running: " + text_field(response, "config_rejected"));
  } else if (value_field(response, "file_changed") == true) {
    console.warn("this is the loaded version; the file has changed since. Run `sluice reload` to apply the change");
  }
  if (value_field(response, "conflict").is_string()) console.warn(text_field(response, "conflict"));
  return ExitCode::kOk;
}

Result<ExitCode> connector_versions(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  SLUICE_TRY(const auto response, remote.get(definition_target(options.target) + "/versions"));
  if (console.json()) {
    console.print_json(response);
    return ExitCode::kOk;
  }
  Table table({"VERSION", "STORED AT", "ACTIVE", "ROLLBACK OF"});
  for (const json::value& row : array_field(response, "versions"))
    table.add({text_field(row, "version"), text_field(row, "updated_at"), text_field(row, "active"), text_field(row, "rollback_of")});
  console.print(table.empty() ? "The connector is managed by a file and has no versions.\n" : table.text());
  return ExitCode::kOk;
}

Result<ExitCode> connector_rollback(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  json::object body;
  if (options.version) body["version"] = *options.version;
  return send_change(console, remote, {.method = "POST", .target = definition_target(options.target) + "/rollback"}, body, options);
}

Result<ExitCode> connector_delete(const Console& console, const Remote& remote, const DefinitionOptions& options) {
  DefinitionOptions request = options;
  request.dry_run = !options.confirmed;
  auto code = send_change(console, remote, {.method = "DELETE", .target = definition_target(options.target)}, {}, request);
  if (code && !console.json()) {
    console.print(options.confirmed ? fmt::format("Its offsets and state are kept until `sluice connector purge {}`.\n", options.target)
                                    : "Nothing was deleted. Add --yes to delete the connector and all its versions.\n");
  }
  return code;
}

}  // namespace sluice::app

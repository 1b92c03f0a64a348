// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/trial.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <boost/json/value_to.hpp>

#include <array>
#include <set>
#include <stdexcept>

#include <fmt/format.h>

#include "runtime/base/text.hpp"
#include "runtime/plugin/description_json.hpp"
#include "runtime/plugin/inspection/plugin_host.hpp"

namespace sluice::plugin {

namespace {

namespace json = boost::json;

std::string text_of(const json::object& object, std::string_view key, std::size_t bytes_max, const std::vector<std::string>& secrets) {
  return clean_text(json::value_to<std::string>(object.at(key)), bytes_max, secrets);
}

template <typename Enum, std::size_t N>
Enum named(const json::object& object, std::string_view key, const std::array<Enum, N>& values) {
  const auto name = json::value_to<std::string>(object.at(key));
  for (const Enum value : values) {
    if (to_string(value) == name) return value;
  }
  throw std::invalid_argument(fmt::format("unknown {} \"{}\"", key, clean_text(name, 64)));
}

Outcome outcome_of(const json::object& object, const std::vector<std::string>& secrets) {
  using enum OutcomeClass;
  Outcome out;
  out.outcome_class = named(object, "class", std::array{kTransient, kPermanent, kAmbiguous, kInvalidConfig, kCancelled, kFatal});
  out.scope = named(object, "scope", std::array{Scope::kRecord, Scope::kConnector});
  out.code = text_of(object, "code", kOutcomeCodeBytesMax, secrets);
  out.text = text_of(object, "text", kOutcomeTextBytesMax, secrets);
  out.hint = text_of(object, "hint", kOutcomeTextBytesMax, secrets);
  out.pointer = text_of(object, "pointer", kOutcomePointerBytesMax, secrets);
  out.http_status = json::value_to<std::int32_t>(object.at("http_status"));
  return out;
}

std::vector<Condition> conditions_of(const json::object& report, const std::vector<std::string>& secrets) {
  std::vector<Condition> out;
  if (!report.contains("conditions")) return out;
  for (const json::value& each : report.at("conditions").as_array()) {
    const json::object& object = each.as_object();
    out.push_back({.code = text_of(object, "code", kOutcomeCodeBytesMax, secrets),
                   .subject = text_of(object, "subject", kConditionSubjectBytesMax, secrets),
                   .severity = named(object, "severity", std::array{Severity::kInfo, Severity::kWarning, Severity::kError}),
                   .text = text_of(object, "text", kOutcomeTextBytesMax, secrets),
                   .hint = text_of(object, "hint", kOutcomeTextBytesMax, secrets),
                   .since = TimestampUs(json::value_to<std::int64_t>(object.at("since_us")))});
  }
  return out;
}

}  // namespace

std::string trial_to_json(const Result<TrialReport>& tried) {
  if (!tried) return to_json(Result<PluginDescription>(std::unexpected(tried.error())));
  const std::optional<Outcome>& why = tried->failure;
  json::object out{{"ok", !why}};
  if (why) {
    out["outcome"] = json::object{{"class", to_string(why->outcome_class)},
                                  {"scope", to_string(why->scope)},
                                  {"code", why->code},
                                  {"text", why->text},
                                  {"hint", why->hint},
                                  {"pointer", why->pointer},
                                  {"http_status", why->http_status}};
  }
  json::array conditions;
  for (const Condition& each : tried->conditions) {
    conditions.emplace_back(json::object{{"code", each.code},
                                         {"subject", each.subject},
                                         {"severity", to_string(each.severity)},
                                         {"text", each.text},
                                         {"hint", each.hint},
                                         {"since_us", each.since.value()}});
  }
  if (!conditions.empty()) out["conditions"] = std::move(conditions);
  return json::serialize(out);
}

Result<TrialReport> trial_from_json(std::string_view text, std::string_view name, const std::vector<std::string>& secrets) {
  try {
    const json::value parsed = json::parse(text);
    const json::object& object = parsed.as_object();
    TrialReport report{.conditions = conditions_of(object, secrets)};
    if (object.at("ok").as_bool()) return report;
    if (object.contains("outcome")) {
      report.failure = outcome_of(object.at("outcome").as_object(), secrets);
      return report;
    }
  } catch (const std::exception& malformed) {
    return fail(Errc::kBadDescriptor, fmt::format("{}: the process that opened it returned an invalid response: {}", name,
                                                  clean_text(malformed.what(), 256, secrets)));
  }
  auto refused = description_from_json(text, name);
  return std::unexpected(std::move(refused).error());
}

Result<TrialReport> try_open(const HostCommand& program, const std::filesystem::path& file, const TrialRequest& request) {
  const std::string name = file.string();
  SLUICE_TRY(const std::string answer,
             ask_plugin_host({.program = program,
                              .arguments = {"--open", name, request.is_sink ? "sink" : "source", request.connector,
                                            std::to_string(request.deadline.count()), request.key},
                              .input = request.config_json,
                              .timeout = request.deadline + kTrialGrace,
                              .name = name,
                              .doing = "opening",
                              .done = "opened",
                              .secrets = request.secrets}));
  return trial_from_json(answer, name, request.secrets);
}

Result<std::optional<Outcome>> try_validate(const HostCommand& program, const std::filesystem::path& file, const TrialRequest& request,
                                            std::chrono::milliseconds timeout) {
  const std::string name = file.string();
  SLUICE_TRY(const std::string answer, ask_plugin_host({.program = program,
                                                        .arguments = {"--validate", name, request.is_sink ? "sink" : "source",
                                                                      request.connector, std::to_string(request.workers)},
                                                        .input = request.config_json,
                                                        .timeout = timeout,
                                                        .name = name,
                                                        .doing = "validating the configuration",
                                                        .done = "checked",
                                                        .secrets = request.secrets}));
  SLUICE_TRY(TrialReport report, trial_from_json(answer, name, request.secrets));
  return std::move(report.failure);
}

Result<TrialResults> try_upgrade(const PlacedPlugin& plugin, const std::vector<UpgradeTrial>& trials, std::chrono::milliseconds timeout) {
  json::array input;
  std::set<std::string> distinct_secrets;
  for (const auto& [request, state_version, state] : trials) {
    std::string hex;
    for (const auto byte : state) hex += fmt::format("{:02x}", static_cast<unsigned>(byte));
    input.emplace_back(json::object{{"kind", request.is_sink ? "sink" : "source"},
                                    {"connector", request.connector},
                                    {"workers", request.workers},
                                    {"config", request.config_json},
                                    {"state_version", state_version},
                                    {"state", hex}});
    distinct_secrets.insert(request.secrets.begin(), request.secrets.end());
  }
  const std::vector<std::string> secrets(distinct_secrets.begin(), distinct_secrets.end());
  const std::string name = plugin.description.file.string();
  const std::string input_text = json::serialize(input);
  SLUICE_TRY(const std::string answer, ask_plugin_host({.program = plugin.host,
                                                        .arguments = {"--upgrade", plugin.copy.string()},
                                                        .input = input_text,
                                                        .timeout = timeout,
                                                        .name = name,
                                                        .doing = "validating the upgrade",
                                                        .done = "checked",
                                                        .secrets = secrets}));
  SLUICE_CHECK(trial_from_json(answer, name, secrets));
  const json::value parsed = json::parse(answer);
  const json::value* const reports = parsed.as_object().if_contains("reports");
  if (reports == nullptr || !reports->is_array() || reports->as_array().size() != trials.size())
    return fail(Errc::kBadDescriptor, fmt::format("{}: the process that validated it returned an invalid response", name));
  TrialResults results;
  for (const json::value& each : reports->as_array()) {
    const auto report = trial_from_json(json::serialize(each), name, secrets);
    results.push_back(report ? TrialResults::value_type(report->failure) : fail(report.error()));
  }
  return results;
}

std::string run_upgrade_trials(std::string_view input, const std::function<TrialReport(const UpgradeTrial&)>& run) {
  const json::value trials = json::parse(input);
  json::array reports;
  for (const json::value& each : trials.as_array()) {
    UpgradeTrial trial;
    trial.request.is_sink = each.at("kind") == "sink";
    trial.request.connector = json::value_to<std::string>(each.at("connector"));
    trial.request.workers = json::value_to<std::uint32_t>(each.at("workers"));
    trial.request.config_json = json::value_to<std::string>(each.at("config"));
    trial.state_version = json::value_to<std::uint32_t>(each.at("state_version"));
    const auto hex = json::value_to<std::string>(each.at("state"));
    for (std::size_t i = 0; i < hex.size(); i += 2)
      trial.state.push_back(static_cast<ByteVector::value_type>(std::stoi(hex.substr(i, 2), nullptr, 16)));
    reports.push_back(json::parse(trial_to_json(run(trial))));
  }
  return json::serialize(json::object{{"ok", true}, {"reports", std::move(reports)}});
}

}  // namespace sluice::plugin

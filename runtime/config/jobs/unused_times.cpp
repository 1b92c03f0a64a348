// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/unused_times.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/config/tree_json.hpp"

namespace sluice::config {
namespace {

// Only these bundled connectors and steps have changed in edition 4, so the lists do not grow.
constexpr std::array<std::string_view, 3> kTimedParsers{"parse_access_log", "parse_container_log", "parse_syslog"};
constexpr std::array<std::string_view, 3> kTimedQueues{"kafka_source", "nats_source", "redis_source"};

bool has_time_placeholder(std::string_view name) {
  constexpr std::array kPlaceholders{"{date}", "{year}", "{month}", "{day}", "{hour}", "{minute}"};
  return std::ranges::any_of(kPlaceholders, [&](const char* placeholder) { return name.contains(placeholder); });
}

// Returns the setting that would make the sink use the record's time, which is empty if it does so already. Returns nothing if the sink
// needs no time, or the user has chosen another.
std::optional<std::string_view> missing_time_setting(std::string_view sink, const Tree& settings) {
  const auto unless_chosen = [&](std::string_view key) -> std::optional<std::string_view> {
    const std::string chosen = string_at(settings, key);
    if (chosen.empty()) return key;
    return chosen == "origin" ? std::optional<std::string_view>("") : std::nullopt;
  };
  const auto is_dated = [&](std::string_view key) { return has_time_placeholder(string_at(settings, key)); };
  if (sink == "elasticsearch_sink" && (is_dated("index") || string_at(settings, "mode") == "data_stream")) return "";
  if (!string_at(settings, "time_field").empty()) return std::nullopt;
  if (sink == "loki_sink") return "";
  if (sink == "influxdb_sink") return unless_chosen("point_time");
  if (sink == "s3_sink" && (is_dated("path_template") || is_dated("object_template"))) return unless_chosen("path_time");
  return std::nullopt;
}

struct TimedSteps {
  bool sets_time = false;
  std::string parser{};

  void add(const Tree& connector) {
    const Tree* const setting = connector.find("transforms");
    const auto* const steps = setting != nullptr ? setting->get<Tree::Array>() : nullptr;
    if (steps == nullptr) return;
    for (const Tree& step : *steps) {
      sets_time = sets_time || string_at(step, "target") == "$timestamp";
      if (const std::string type = string_at(step, "type"); std::ranges::count(kTimedParsers, type) > 0) parser = type;
    }
  }
};

}  // namespace

void report_unused_time(const PluginConnector& source_plugin, const Tree& source, const PluginConnector& sink_plugin, const Tree& sink,
                        std::vector<Finding>& findings, std::set<std::string>& notes) {
  const Tree* const settings = sink.find("plugin_config");
  const auto setting = settings != nullptr ? missing_time_setting(sink_plugin.id, *settings) : std::nullopt;
  if (!setting) return;
  TimedSteps steps;
  steps.add(source);
  steps.add(sink);
  const auto warn = [&](std::string_view reader, std::string_view remedy) {
    findings.push_back({.severity = Severity::kWarning,
                        .origin = sink.origin,
                        .message = fmt::format("`{}` files each record under the time of its arrival, and not under the time that {}; {}",
                                               sink_plugin.id, reader, remedy)});
  };
  if (steps.sets_time && !setting->empty()) {
    warn("a step writes to $timestamp", fmt::format(R"(set `{0} = "origin"` in the sink, or `{0} = "log"` to confirm)", *setting));
  } else if (!steps.sets_time && !steps.parser.empty() && source_plugin.id != "syslog_source") {  // a listener has no backlog
    warn(steps.parser + " reads", "set the job's `edition = 4`");
  } else if (!setting->empty() && std::ranges::count(kTimedQueues, source_plugin.id) > 0) {
    notes.insert(fmt::format(R"({} files a backlog under the time of its arrival. Set `{} = "origin"` to use each message's time.)",
                             sink_plugin.id, *setting));
  }
}

}  // namespace sluice::config

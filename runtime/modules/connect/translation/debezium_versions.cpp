// SPDX-License-Identifier: Apache-2.0
// A configuration does not name its version of Debezium, whose transforms have changed their options and defaults.
#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "runtime/modules/connect/smt/settings.hpp"
#include "runtime/modules/connect/translation/shared_keys.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {
namespace {

constexpr std::string_view kDeleteModeOption = "delete.tombstone.handling.mode";

bool has_transform_class(const boost::json::object& step, std::string_view simple_name) {
  const boost::json::value* const type = step.if_contains("type");
  return type != nullptr && type->is_string() && type->get_string().ends_with(simple_name);
}

// Version 2.0 replaced these keys with topic.prefix.
bool is_for_debezium_1(const Keys& keys) {
  return !keys.has("topic.prefix") && (keys.has("database.server.name") || keys.has("mongodb.name"));
}

bool has_key_of_debezium_3_2(const Keys& keys) {
  constexpr std::array kKeys{"connection.validation.timeout.ms",
                             "executor.shutdown.timeout.ms",
                             "extended.headers.enabled",
                             "guardrail.collections.max",
                             "lsn.flush.mode",
                             "offset.mismatch.strategy",
                             "openlineage.integration.enabled",
                             "topic.heartbeat.name"};
  return std::ranges::any_of(kKeys, [&](const char* key) { return keys.has(key); });
}

bool sink_applies_tombstones(const Keys& keys) {
  const auto is = [&](std::string_view key, std::string_view value) { return smt::lower_case(keys.peek(key).value_or("")) == value; };
  return is("delete.enabled", "true") || is("delete.on.null.values", "true") || is("behavior.on.null.values", "delete");
}

// The option `now` takes precedence.
void rename_transform_option(boost::json::object& step, std::string_view old_name, std::string_view now) {
  if (!step.contains(old_name) || step.contains(now)) return;
  boost::json::value value = step.at(old_name);
  step.erase(old_name);
  step[now] = std::move(value);
}

void translate_retired_options(Keys& keys, boost::json::object& step, const std::string& prefix) {
  const auto take_flag = [&](const char* option, bool fallback) {
    return step.erase(option) > 0 ? keys.take_bool(prefix + option, fallback) : fallback;
  };
  // Only the class of Debezium 0.9 and earlier has `drop.deletes`, which overrides the option that replaced it.
  if (has_transform_class(step, "UnwrapFromEnvelope") && step.contains("drop.deletes")) {
    const bool drops = take_flag("drop.deletes", true);
    step["delete.handling.mode"] = drops ? "drop" : "none";
  }
  if (has_transform_class(step, "EventRouter")) {
    if (!take_flag("table.fields.additional.error.on.missing", true)) step.emplace("table.field.additional.missing", "ignore");
    if (!is_for_debezium_1(keys)) return;
    rename_transform_option(step, "table.field.event.payload.id", "table.field.event.key");
    rename_transform_option(step, "debezium.op.invalid.behavior", "table.op.invalid.behavior");
  }
  // Debezium 2.2 requires the connection string, and no longer has these options.
  if (has_transform_class(step, "ExtractNewDocumentState") && !keys.has("mongodb.connection.string")) {
    if (take_flag("sanitize.field.names", false)) step.emplace("field.name.adjustment.mode", "avro");
    if (!is_for_debezium_1(keys)) return;
    keys.only(prefix + "operation.header", {"false"}, "use add.headers=op");
    keys.only(prefix + "add.source.fields", {""}, "use add.fields");
  }
}

// Up to version 3.1, these transforms drop a delete by default. Later versions turn it into a tombstone, which stops most sinks.
void choose_delete_mode(Job& job, boost::json::object& step, const std::string& prefix, bool is_source) {
  const bool keeps = is_source ? has_key_of_debezium_3_2(job.keys) : sink_applies_tombstones(job.keys);
  const std::string key = prefix + std::string(kDeleteModeOption);
  step[kDeleteModeOption] = job.implied[key] = keeps ? "tombstone" : "drop";
  if (keeps) {
    job.warnings.push_back(fmt::format("a delete becomes a tombstone, as in Debezium 3.2 and later; to drop it, set {}=drop", key));
  } else if (is_source) {
    job.warnings.push_back(fmt::format("deletes are dropped, as in Debezium 3.1 and earlier; to write tombstones, set {}=tombstone", key));
  }
}

}  // namespace

bool lacks_delete_mode(const boost::json::object& step) {
  return (has_transform_class(step, "ExtractNewRecordState") || has_transform_class(step, "ExtractNewDocumentState")) &&
         !step.contains(kDeleteModeOption) && !step.contains("delete.handling.mode") && !step.contains("drop.tombstones");
}

void apply_debezium_version(Job& job, boost::json::object& step, const std::string& prefix, bool is_source) {
  translate_retired_options(job.keys, step, prefix);
  if (job.chooses_defaults && lacks_delete_mode(step)) choose_delete_mode(job, step, prefix, is_source);
}

}  // namespace sluice::connect

// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/event_plan.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <boost/json.hpp>

#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

constexpr std::int64_t kFirstEventEdition = 3;
constexpr std::int64_t kFirstParsedEventEdition = 4;
constexpr std::string_view kSplitArrays = "split_arrays";
constexpr std::string_view kTimeDigits = "time_digits";
constexpr std::int64_t kUsualTimeDigits = 6;

json::value member_or_null(const json::object& from, std::string_view key) {
  return from.contains(key) ? from.at(key) : json::value();
}

bool has_edition(const JobMember& member, std::int64_t first) {
  const json::value edition = member_or_null(member.base, "edition");
  return edition.is_int64() && edition.get_int64() >= first;
}

// Rows and changes have all their fields already.
bool produces_events(const JobMember& source) {
  if (!source.event.is_null()) return source.event != false;
  return has_edition(source, kFirstEventEdition) && source.declaration.produces < RecordKind::kRows &&
         member_or_null(source.base, "event") != false;
}

bool stores_whole_payload(const JobMember& sink) {
  const auto is_set = [&](std::string_view key) { return sink.settings.contains(key) && sink.settings.at(key) != ""; };
  return is_set("payload_field") || is_set("payload_column");
}

bool keeps_lines_as_text(const JobMember& member) {
  return member.reads_text && has_edition(member, kFirstParsedEventEdition);
}

// Applies the user's settings to the declared rule. Extending a source's objects declares them to be log lines.
void merge_own_event(const JobMember& member, json::object& rule) {
  const bool was_extended = member_or_null(rule, "extend_objects") == true;
  if (member.event.is_object()) merge_patch(rule, member.event.get_object());
  if (has_edition(member, kFirstParsedEventEdition) && !was_extended && member_or_null(rule, "extend_objects") == true)
    rule.emplace("own_time", true);
  if (keeps_lines_as_text(member)) rule.emplace("as_text", true);
}

json::object event_rule_of_source(const JobMember& source, const json::object& file) {
  json::object rule = object_at(file, "event");
  for (const std::string& setting : source.declaration.event_lists) {
    const json::value names = member_or_null(source.settings, setting);
    for (const json::value& name : names.is_array() ? names.get_array() : json::array()) {
      if (!name.is_string()) continue;  // the plugin reports it
      json::object origin;
      origin[name.get_string()] = "$headers." + std::string(name.get_string());
      merge_patch(rule, json::object{{"origin", std::move(origin)}, {"extend_objects", true}});
    }
  }
  merge_own_event(source, rule);
  return rule;
}

// An origin that every event has identifies a series, as a tag does.
void list_origin_fields(const JobMember& sink, const json::object& rule, PlannedSink& planned) {
  if (member_or_null(rule, "extend_objects") != true) return;
  for (const std::string& setting : sink.declaration.event_lists) {
    const bool is_written = sink.settings.contains(setting);
    json::value names = is_written ? sink.settings.at(setting) : json::value(json::array_kind);
    if (!names.is_array()) continue;
    for (const auto& field : object_at(rule, "origin")) {
      const json::value name(field.key());
      if (field.value() != "" && std::ranges::count(names.get_array(), name) == 0) names.get_array().push_back(name);
    }
    (is_written ? planned.rewritten_settings : planned.file["plugin_config"].as_object())[setting] = std::move(names);
  }
}

// `file` has the derived steps.
bool has_event_steps(const JobMember& member, const json::object& file) {
  return member.has_transforms || (has_edition(member, kFirstParsedEventEdition) && parses_payload(member_or_null(file, "transforms")));
}

void store_event_rule(const JobMember& member, json::object rule, json::object& file) {
  if (has_edition(member, kFirstParsedEventEdition) && has_event_steps(member, file)) rule.emplace("extend_parsed", true);
  // The schema of the output format would lack the added fields.
  if (member.encodes_output) {
    rule.stable_erase("extend_objects");
    rule.stable_erase("extend_parsed");
  }
  file["event"] = rule.empty() ? json::value(true) : json::value(std::move(rule));
}

// Whether the sink identifies a row only by what the parts of an array share, so that each part would replace the one before it.
bool replaces_by_message(const JobMember& source, const JobMember& sink, const json::object& rule) {
  const json::object origin = object_at(rule, "origin");
  if (const json::value columns = member_or_null(sink.settings, "key_columns"); columns.is_array() && !columns.get_array().empty()) {
    return std::ranges::all_of(columns.get_array(),
                               [&](const json::value& name) { return name.is_string() && origin.contains(name.get_string()); });
  }
  const json::value mode = member_or_null(sink.settings, "mode");
  const bool sets_values = sink.connector.id == "redis_sink" && mode == "key_value";
  const json::value id = member_or_null(sink.settings, sets_values ? "key" : "id");
  std::string_view rest = id.is_string() ? std::string_view(id.get_string()) : "";
  if (rest.empty() && !sets_values && (sink.connector.id != "mongodb_sink" || mode != "upsert")) return false;
  if (rest.empty()) rest = "{key}";
  if (rest.contains("{key}") && (source.sets_key || sink.sets_key)) return false;
  constexpr std::string_view kField = "{field.";
  while (rest.contains(kField)) {
    rest.remove_prefix(rest.find(kField) + kField.size());
    if (!origin.contains(rest.substr(0, rest.find('}')))) return false;
  }
  return true;
}

// The user's own setting decides, if there is one.
bool needs_whole_arrays(const JobMember& source, const JobMember& sink, const json::object& rule) {
  for (const JobMember* const member : {&sink, &source}) {
    const json::value chosen = member->event.is_object() ? member_or_null(member->event.get_object(), kSplitArrays) : json::value();
    if (chosen.is_bool()) return !chosen.get_bool();
  }
  return replaces_by_message(source, sink, rule);
}

// Arrays are split in the source if possible, so that each part has its own offset and dead letter. If some sink needs them whole, the
// others split them for themselves. The source's steps take precedence over a relay, and see the parts.
void plan_array_split(const JobMember& source, const std::vector<JobMember>& sinks, const std::vector<RecordKind>& kinds,
                      const json::object& rule, PlannedJob& plan) {
  if (member_or_null(rule, kSplitArrays) != true || source.splits_payload || !produces_events(source)) return;
  std::vector<json::object*> files;
  bool is_declined = false;
  for (std::size_t i = 0; i < sinks.size(); ++i) {
    const bool declines = sinks[i].splits_payload || needs_whole_arrays(source, sinks[i], rule);
    is_declined = is_declined || declines;
    if (gets_events(source, sinks[i], kinds[i]) && !declines) files.push_back(&plan.sinks[i].file);
  }
  if (files.size() == sinks.size() || (source.has_transforms && !is_declined && !files.empty())) files = {&plan.source};
  for (json::object* const file : files) {
    json::value& event = (*file)["event"];
    (event.is_object() ? event.get_object() : event.emplace_object())[kSplitArrays] = true;
  }
}

bool routes_to_sink(const ExpandedJob& part, std::size_t sink) {
  const auto* const inputs = part.connectors[sink].find("streams")->get<Tree::Array>();
  if (inputs != nullptr && !inputs->empty() && inputs->front().find("topic_pattern") != nullptr) return true;
  json::object settings = object_at(tree_to_json(part.connectors.front()).as_object(), "plugin_config");
  if (settings["topic_per_table"] == true && settings.contains("tables")) return true;
  const Tree* const setting = part.connectors.front().find("transforms");
  const auto* const steps = setting != nullptr ? setting->get<Tree::Array>() : nullptr;
  return steps != nullptr && std::ranges::any_of(*steps, [](const Tree& step) { return string_at(step, "type") == "route"; });
}

}  // namespace

bool parses_payload(const json::value& steps) {
  return steps.is_array() && std::ranges::any_of(steps.get_array(), [](const json::value& step) {
           if (!step.is_object()) return false;
           const json::value type = member_or_null(step.get_object(), "type");
           const json::value field = member_or_null(step.get_object(), "field");
           return type.is_string() && type.get_string().starts_with("parse_") && (field.is_null() || field == ".");
         });
}

bool is_parser_replaced(const JobOffer& offer, const JobMember& source, const JobMember& sink) {
  return has_edition(source, kFirstParsedEventEdition) && (source.chooses_parser || sink.chooses_parser) &&
         parses_payload(member_or_null(offer.file, "transforms"));
}

bool gets_events(const JobMember& source, const JobMember& sink, RecordKind kind) {
  if (!sink.event.is_null()) return sink.event != false;
  if (!produces_events(source) || kind == RecordKind::kChanges) return false;
  if (source.encodes_output || sink.encodes_output || stores_whole_payload(sink)) return false;
  const json::value declared = member_or_null(sink.base, "event");
  const bool has_only_digits = declared.is_object() && declared.get_object().size() == 1 && declared.get_object().contains(kTimeDigits);
  return declared.is_null() || has_only_digits ? kind != RecordKind::kBytes : declared != false;
}

void plan_events(const JobMember& source, const std::vector<JobMember>& sinks, const std::vector<RecordKind>& kinds, PlannedJob& plan) {
  const json::object declared = event_rule_of_source(source, plan.source);
  json::object rule = declared;
  rule.stable_erase(kSplitArrays);
  bool needs_time = false;
  std::int64_t held_digits = kUsualTimeDigits;  // by every sink
  std::int64_t chosen_digits = 0;               // the most that the user has set in a sink
  for (std::size_t i = 0; i < sinks.size(); ++i) {
    const JobMember& sink = sinks[i];
    json::object& file = plan.sinks[i].file;
    json::object own = rule;
    merge_patch(own, object_at(file, "event"));
    merge_own_event(sink, own);
    needs_time = needs_time || member_or_null(own, "time") != "";
    const json::value digits = member_or_null(own, kTimeDigits);
    if (digits.is_int64()) held_digits = std::min(held_digits, digits.get_int64());
    if (digits.is_int64() && sink.event.is_object() && sink.event.get_object().contains(kTimeDigits))
      chosen_digits = std::max(chosen_digits, digits.get_int64());
    file.stable_erase("event");
    if (gets_events(source, sink, kinds[i])) {
      list_origin_fields(sink, own, plan.sinks[i]);
      store_event_rule(sink, std::move(own), file);
    } else if (sink.has_transforms && produces_events(source) && kinds[i] != RecordKind::kChanges) {
      own["steps_only"] = true;
      store_event_rule(sink, std::move(own), file);
    }
  }
  if (!needs_time) rule["time"] = "";
  if (const std::int64_t digits = chosen_digits > 0 ? chosen_digits : held_digits; digits != kUsualTimeDigits)
    rule.emplace(kTimeDigits, digits);
  plan.source.stable_erase("event");
  if ((has_event_steps(source, plan.source) || keeps_lines_as_text(source)) && produces_events(source) &&
      kinds.front() != RecordKind::kChanges)
    store_event_rule(source, std::move(rule), plan.source);
  plan_array_split(source, sinks, kinds, declared, plan);
}

void unify_event_rules(std::vector<ExpandedJob>& parts) {
  const json::value no_events = json::object{{"steps_only", true}};
  for (std::size_t sink = 1; sink < parts.front().connectors.size(); ++sink) {
    json::object rules;
    json::array routed;  // the rules of the sources that also write other topics
    for (const ExpandedJob& part : parts) {
      const auto* const streams = part.connectors.front().find("streams")->get<Tree::Array>();
      if (streams == nullptr || streams->empty()) return;  // validation reports it
      const Tree* const setting = part.connectors[sink].find("event");
      const json::value rule = setting != nullptr && tree_to_json(*setting) != false ? tree_to_json(*setting) : no_events;
      if (routes_to_sink(part, sink) && std::ranges::count(routed, rule) == 0) routed.push_back(rule);
      rules[string_at(streams->front(), "topic")] = rule;
    }
    if (std::ranges::all_of(rules, [&](const auto& rule) { return rule.value() == rules.begin()->value(); })) continue;
    // A routed record does not tell its source. The caller then reports that the settings differ.
    if (routed.size() > 1) continue;
    const json::value& usual = routed.empty() ? rules.begin()->value() : routed.front();
    json::object joined = usual.is_object() ? usual.get_object() : json::object();
    joined["topics"] = std::move(rules);
    for (ExpandedJob& part : parts) {
      Tree& file = part.connectors[sink];
      std::erase_if(*file.get<Tree::Table>(), [](const TreeMember& member) { return member.key == "event"; });
      merge_below(file, json_to_tree(json::object{{"event", joined}}, file));
    }
  }
}

}  // namespace sluice::config

// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/planner.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>
#include "runtime/config/jobs/database_rules.hpp"
#include "runtime/config/jobs/event_plan.hpp"
#include "runtime/config/tree_json.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

// These offers omit something that another sink may need, so every sink must want them.
constexpr std::array<std::string_view, 5> kUnanimousOffers{"bulk_changes", "partial_rows", "doubles", "no_tombstones", kAppendOnlyOffer};

// How one sink takes the source's records.
struct SinkTerms {
  RecordKind kind = RecordKind::kBytes;
  json::object file{};
  std::vector<std::string> offers{};  // those that it wants and the source has

  [[nodiscard]] bool wants(std::string_view offer) const { return std::ranges::count(offers, offer) > 0; }
};

json::object settings_of(const json::object& file) {
  return object_at(file, "plugin_config");
}

// Whether a key that both have differs.
bool contradicts(const json::object& one, const json::object& other) {
  return std::ranges::any_of(one,
                             [&](const auto& member) { return other.contains(member.key()) && other.at(member.key()) != member.value(); });
}

// The settings beneath the offers and the user's.
json::object underlying_settings(const JobMember& source) {
  json::object settings;
  for (const auto& property : setting_schemas(source.connector)) {
    const json::object* const rules = property.value().if_object();
    if (rules != nullptr && rules->contains("default")) settings[property.key()] = rules->at("default");
  }
  merge_patch(settings, settings_of(source.base));
  return settings;
}

// Makes the offer `columns` describe this key. A nested field is no column, so it cannot be described.
void describe_key_field(JobDeclaration& source, const std::string& field) {
  json::object& offer = source.offers["columns"].file;
  offer.erase("transforms");
  if (field.empty()) source.produces = RecordKind::kObjects;
  if (field.empty() || field.contains('.')) return;
  json::object fields;
  fields["$headers.sluice.schema"] = fmt::format(R"(key("{0}") struct<"{0}": auto>)", boost::replace_all_copy(field, "\"", "\"\""));
  offer["transforms"].emplace_array().emplace_back(json::object{{"type", "add_fields"}, {"fields", std::move(fields)}});
}

// A source with a `key_setting` leaves the header to the job. Other rows get it from the SDK, unless they have no need for it.
bool sends_whole_rows(const JobMember& source, std::int64_t edition) {
  const JobDeclaration& declaration = source.declaration;
  return declaration.produces == RecordKind::kRows && !declaration.sends_nulls && source.keeps_whole_rows &&
         (edition >= 4 || declaration.key_setting.empty());
}

// Makes the offer `columns` mark each row as whole, in the step that describes it if there is one.
void mark_whole_rows(JobDeclaration& source) {
  const json::object step{{"type", "add_fields"}, {"fields", json::object{{"$headers.sluice.whole_row", "true"}}}};
  json::value& transforms = source.offers["columns"].file["transforms"];
  json::array& steps = transforms.is_array() ? transforms.get_array() : transforms.emplace_array();
  json::object* const last = steps.empty() ? nullptr : steps.back().if_object();
  if (last != nullptr && last->size() == step.size() && last->contains("fields") && (*last)["type"] == "add_fields") {
    merge_patch(*last, step);
  } else {
    steps.emplace_back(step);
  }
}

// The source with what it can offer under the user's settings.
JobMember adapt_to_settings(JobMember source, std::int64_t edition) {
  JobDeclaration& declaration = source.declaration;
  json::object settings = underlying_settings(source);
  merge_patch(settings, source.settings);
  const json::value key = settings[declaration.key_setting];
  if (key.is_string() && key != settings_of(declaration.start)[declaration.key_setting])
    describe_key_field(declaration, std::string(key.get_string()));
  if (!declaration.key_setting.empty() && sends_whole_rows(source, edition)) mark_whole_rows(declaration);
  std::erase_if(declaration.offers, [&](const auto& offer) { return !has_settings(settings, offer.second.when); });
  return source;
}

// A layout offer changes the source's topics or its kind of record.
bool changes_layout(const JobOffer& offer) {
  return offer.has_one_topic || offer.sends_changes;
}

bool agrees_on_changes(const JobMember& source, const JobMember& sink, const json::object& layout) {
  const auto acceptance = sink.declaration.accepts.find(RecordKind::kChanges);
  return acceptance != sink.declaration.accepts.end() && std::ranges::any_of(acceptance->second.wants, [&](const std::string& name) {
           const auto offer = source.declaration.offers.find(name);
           return offer != source.declaration.offers.end() && offer->second.sends_changes &&
                  !contradicts(settings_of(offer->second.file), layout);
         });
}

// Whether the layout turns rows into change events, and the sink has not asked for that form of rows.
bool gets_unrequested_changes(const JobMember& source, const JobMember& sink, const json::object& layout) {
  const auto is_active = [&](const JobOffer& offer) {
    return !settings_of(offer.file).empty() && has_settings(layout, settings_of(offer.file));
  };
  const auto& offers = source.declaration.offers;
  if (std::ranges::none_of(offers, [&](const auto& offer) { return offer.second.sends_changes && is_active(offer.second); })) return false;
  const auto rows = sink.declaration.accepts.find(RecordKind::kRows);
  return rows == sink.declaration.accepts.end() || std::ranges::none_of(rows->second.wants, [&](const std::string& name) {
           return offers.contains(name) && is_active(offers.at(name));
         });
}

RecordKind produced_kind(const JobMember& source, const JobMember& sink, const json::object& layout) {
  if (agrees_on_changes(source, sink, layout) || gets_unrequested_changes(source, sink, layout)) return RecordKind::kChanges;
  const bool is_parsed = source.declaration.produces == RecordKind::kBytes && (source.has_transforms || sink.has_transforms);
  return is_parsed ? RecordKind::kObjects : source.declaration.produces;
}

// Whether the user has named something that the sink needs only for bytes, such as a column for the whole payload.
bool asks_for_bytes(const JobMember& sink, RecordKind produced) {
  const auto& accepts = sink.declaration.accepts;
  if (!accepts.contains(RecordKind::kBytes) || !accepts.contains(produced)) return false;
  return std::ranges::any_of(settings_of(accepts.at(RecordKind::kBytes).file), [&](const auto& setting) {
    const json::value* const chosen = sink.settings.if_contains(setting.key());
    return chosen != nullptr && chosen->is_string() && !chosen->get_string().empty() &&
           !settings_of(accepts.at(produced).file).contains(setting.key());
  });
}

// A row is also an object, and every record is also bytes. A `mode` that the user chose overrides the kind that would set another.
Result<RecordKind> accepted_kind(const JobMember& source, const JobMember& sink, RecordKind produced) {
  const auto& accepts = sink.declaration.accepts;
  for (const std::string& refused : sink.declaration.refuses) {
    if (refused != source.connector.id && (refused != "changes" || produced != RecordKind::kChanges)) continue;
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("`{}` produces change events, but `{}` accepts only plain records and cannot apply deletes; choose a source "
                            "that polls, or another sink",
                            source.connector.id, sink.connector.id));
  }
  json::object mode;
  if (sink.settings.contains("mode")) mode["mode"] = sink.settings.at("mode");
  for (const auto& [kind, acceptance] : accepts) {
    if (!mode.empty() && kind >= RecordKind::kRows && has_settings(settings_of(acceptance.file), mode)) return kind;
  }
  if (asks_for_bytes(sink, produced)) return RecordKind::kBytes;
  const bool is_overridden = accepts.contains(produced) && contradicts(mode, settings_of(accepts.at(produced).file));
  if (accepts.contains(produced) && !is_overridden) return produced;
  const bool is_object = produced == RecordKind::kRows || is_overridden || source.has_transforms || sink.has_transforms;
  for (const RecordKind kind : {is_object ? RecordKind::kObjects : produced, RecordKind::kBytes, produced}) {
    if (accepts.contains(kind)) return kind;
  }
  std::vector<std::string_view> accepted;
  accepted.reserve(accepts.size());
  for (const auto& entry : accepts) accepted.push_back(describe(entry.first));
  const bool can_unwrap = produced == RecordKind::kChanges && accepts.contains(RecordKind::kObjects);
  const std::string_view remedy = can_unwrap
                                      ? R"(add a [[transforms]] step with type = "unwrap_envelope", which turns each event into its row)"
                                      : "write the job by hand with transforms that convert the records";
  return fail(sluice::Errc::kInvalidArgument,
              fmt::format("`{}` produces {}, but `{}` accepts only {}; choose another pair, or {}", source.connector.id, describe(produced),
                          sink.connector.id, fmt::join(accepted, " and "), remedy));
}

Result<SinkTerms> agree_terms(const JobMember& source, const JobMember& sink, const json::object& layout) {
  SLUICE_TRY(const RecordKind kind, accepted_kind(source, sink, produced_kind(source, sink, layout)));
  const JobAcceptance& acceptance = sink.declaration.accepts.at(kind);
  SinkTerms terms{.kind = kind, .file = acceptance.file, .offers = acceptance.wants};
  if (kind == RecordKind::kObjects || kind == RecordKind::kBytes) terms.offers.emplace_back(kAppendOnlyOffer);
  if (gets_events(source, sink, kind)) terms.offers.emplace_back(kEventsOffer);
  std::erase_if(terms.offers, [&](const std::string& name) {
    const auto offer = source.declaration.offers.find(name);
    return offer == source.declaration.offers.end() || (offer->second.sends_changes && kind != RecordKind::kChanges) ||
           contradicts(settings_of(offer->second.file), layout) || is_parser_replaced(offer->second, source, sink);
  });
  return terms;
}

// The values in `settings` of the keys that layout offers set.
json::object layout_in(const JobMember& source, const json::object& settings) {
  json::object layout;
  for (const auto& [name, offer] : source.declaration.offers) {
    for (const auto& member : changes_layout(offer) ? settings_of(offer.file) : json::object()) {
      if (settings.contains(member.key())) layout[member.key()] = settings.at(member.key());
    }
  }
  return layout;
}

// Further sinks have no say, because a new layout would make the source read everything again.
json::object decide_layout(const JobMember& source, const SinkTerms& first) {
  json::object settings = underlying_settings(source);
  for (const std::string& name : first.offers) merge_patch(settings, settings_of(source.declaration.offers.at(name).file));
  merge_patch(settings, source.settings);
  return layout_in(source, settings);
}

std::vector<std::string> choose_offers(const JobMember& source, const std::vector<SinkTerms>& terms, const json::object& layout) {
  std::vector<std::string> chosen;
  for (const SinkTerms& sink : terms) {
    for (const std::string& name : sink.offers) {
      const bool is_vetoed = std::ranges::count(kUnanimousOffers, name) > 0 &&
                             !std::ranges::all_of(terms, [&](const SinkTerms& other) { return other.wants(name); });
      const bool is_late = changes_layout(source.declaration.offers.at(name)) && !terms.front().wants(name);
      if (!is_vetoed && !is_late && std::ranges::count(chosen, name) == 0) chosen.push_back(name);
    }
  }
  for (const auto& [name, offer] : source.declaration.offers) {
    const json::object settings = settings_of(offer.file);
    if (offer.has_one_topic && !settings.empty() && has_settings(layout, settings) && std::ranges::count(chosen, name) == 0)
      chosen.push_back(name);
  }
  return chosen;
}

bool suits_every_sink(const JobOffer& offer, const std::vector<JobMember>& sinks, const std::vector<SinkTerms>& terms) {
  return std::ranges::all_of(sinks, [&](const JobMember& sink) { return std::ranges::count(offer.sinks, sink.connector.id) > 0; }) &&
         std::ranges::all_of(terms, [](const SinkTerms& sink) { return sink.kind == RecordKind::kRows; });
}

// Steps that only further sinks want run in those sinks, so that the first sink's records do not change.
bool move_steps_to_sinks(const std::string& name, const JobOffer& offer, std::vector<SinkTerms>& terms) {
  if (!offer.file.contains("transforms") || !settings_of(offer.file).empty()) return false;
  for (SinkTerms& sink : terms) {
    if (sink.wants(name)) merge_patch(sink.file, offer.file);
  }
  return true;
}

json::object starting_file(const JobMember& member, json::object stream, const std::string& unique_name) {
  json::object file{
      {"key", member.key}, {"type", member.connector.type == ConnectorType::kSink ? "sink" : "source"}, {"plugin", member.plugin}};
  if (member.connector.id != member.plugin) file["connector"] = member.connector.id;
  file["streams"].emplace_array().emplace_back(std::move(stream));
  merge_patch(file, member.base);
  json::object names;
  for (const std::string& setting : member.declaration.unique_names) names[setting] = unique_name;
  merge_patch(file, json::object{{"plugin_config", std::move(names)}});
  return file;
}

json::object starting_source_file(const JobSpec& job) {
  json::object stream{{"stream", job.topic.stream}, {"topic", job.topic.topic}};
  if (job.frees_events || job.source.declaration.produces == RecordKind::kChanges) merge_patch(stream, job.topic_defaults);
  return starting_file(job.source, std::move(stream), job.unique_name + job.source.unique_suffix);
}

// Such a sink takes the source's rows as objects, but a repeated row still replaces its point.
bool stores_points(const JobMember& source, const JobMember& sink) {
  const auto offer = source.declaration.offers.find("points");
  return offer != source.declaration.offers.end() && std::ranges::count(offer->second.sinks, sink.connector.id) > 0;
}

bool gets_whole_rows(const JobSpec& job, const JobMember& sink) {
  return sends_whole_rows(job.source, job.edition) && sink.keeps_whole_rows;
}

// Most sources of rows cannot see a delete. A SQL sink, which has `key_columns`, also keeps the fields that an undescribed row lacks,
// unless the row is marked as whole. The other sinks replace the row.
std::string missed_changes(const JobSpec& job, const JobMember& sink, const SinkTerms& terms) {
  const JobMember& source = job.source;
  if (source.declaration.produces != RecordKind::kRows || terms.kind == RecordKind::kChanges || terms.wants("row_changes")) return {};
  const bool keeps_fields = !source.declaration.sends_nulls && (!gets_whole_rows(job, sink) || sink.shares_table) &&
                            setting_schemas(sink.connector).contains("key_columns");
  const bool misses_late_rows = source.declaration.misses_late_rows;
  std::vector<std::string_view> missed;
  if (source.declaration.misses_updates || keeps_fields)
    missed.emplace_back(source.declaration.misses_updates ? "updates" : "removed fields");
  if (!source.declaration.sends_deletes) missed.emplace_back("deletes");
  if (misses_late_rows) missed.emplace_back("rows that are written at or before its cursor");
  if (missed.empty()) return {};
  return fmt::format("{} does not send {}, so {} can keep outdated rows{}.", source.connector.id, fmt::join(missed, " or "),
                     sink.connector.id, misses_late_rows ? " and lack late ones" : "");
}

PlannedSink plan_sink(const JobSpec& job, const JobMember& sink, const SinkTerms& terms, bool routes_tables) {
  json::object stream{{"stream", job.topic.stream}};
  if (routes_tables) {
    stream["topic_pattern"] = job.source.declaration.topics;
  } else {
    stream["topic"] = job.topic.topic;
  }
  json::object file = starting_file(sink, std::move(stream), job.unique_name + sink.unique_suffix);
  // A transform may route records, and they must still be delivered after it is removed.
  if (json::array* const streams = file["streams"].if_array(); streams != nullptr && job.owns_stream && !routes_tables)
    streams->emplace_back(json::object{{"stream", job.topic.stream}, {"topic_pattern", "*"}});
  if (terms.wants(kMirrorOffer)) {
    file["request_snapshots"] = true;
    if (job.source.connector.compares && sink.connector.compares)
      file["verify"] = json::object{{"interval", "1d"}, {"rows_per_second", 5000}};
  } else if (!sink.connector.ordered) {
    file["ordering"] = "none";
  }
  merge_patch(file, terms.file);
  const bool uses_keys = terms.kind >= RecordKind::kRows || stores_points(job.source, sink);
  PlannedSink planned{.file = std::move(file), .ignores_keys = job.source.declaration.produces == RecordKind::kRows && !uses_keys};
  const bool is_log = planned.ignores_keys && !sink.settings.contains("mode");  // the user's mode can use keys, as `update` does
  planned.note = is_log ? fmt::format("{} {}.", sink.connector.id, kLogOfRows) : missed_changes(job, sink, terms);
  planned.needs_partial_rows =
      sink.shares_table && terms.kind != RecordKind::kChanges && !terms.wants("row_changes") && gets_whole_rows(job, sink);
  return planned;
}

// A sink that names its tables after their topics would merge them all if the source writes one topic.
void name_tables_by_record(PlannedSink& sink, const json::object& chosen, const std::string& table_name) {
  const auto rename = [&](const json::value& text) {
    return boost::replace_all_copy(std::string(text.get_string()), "{topic}", table_name);
  };
  for (const auto& setting : settings_of(sink.file)) {
    const std::string_view pattern = setting.value().is_string() ? std::string_view(setting.value().get_string()) : "";
    // {plain_name} needs no change, but the user's own value for that setting may have {topic}.
    if (!pattern.contains("{topic}") && !pattern.contains("{plain_name}")) continue;
    sink.file["plugin_config"].as_object()[setting.key()] = rename(setting.value());
    if (const json::value* own = chosen.if_contains(setting.key()); own != nullptr && own->is_string())
      sink.rewritten_settings[setting.key()] = rename(*own);
  }
}

// No other sink can read the documents of this offer, and without it they would lose their types.
Result<void> check_bson_offer(const JobMember& source, const std::vector<SinkTerms>& terms) {
  constexpr std::string_view kBsonOffer = "bson";
  const auto wants_bson = [&](const SinkTerms& sink) { return sink.wants(kBsonOffer); };
  if (std::ranges::none_of(terms, wants_bson) || std::ranges::all_of(terms, wants_bson)) return {};
  for (const auto& setting : settings_of(source.declaration.offers.find(kBsonOffer)->second.file)) {
    if (source.settings.contains(setting.key())) continue;
    return fail(
        sluice::Errc::kInvalidArgument,
        fmt::format("one sink stores the documents as BSON, which the others cannot read; move it to a job of its own, or set `{} = "
                    "false` in the source to give every sink JSON",
                    std::string_view(setting.key())));
  }
  return {};
}

}  // namespace

bool takes_changes(const JobMember& source, const JobMember& sink) {
  return accepted_kind(source, sink, RecordKind::kChanges).value_or(RecordKind::kBytes) == RecordKind::kChanges;
}

Result<PlannedJob> plan_connectors(const JobSpec& job) {
  const JobMember source = adapt_to_settings(job.source, job.edition);
  SLUICE_TRY(SinkTerms first, agree_terms(source, job.sinks.front(), layout_in(source, source.settings)));
  const json::object layout = decide_layout(source, first);
  std::vector<SinkTerms> terms{std::move(first)};
  for (std::size_t i = 1; i < job.sinks.size(); ++i) {
    SLUICE_TRY(SinkTerms further, agree_terms(source, job.sinks[i], layout));
    terms.push_back(std::move(further));
  }
  SLUICE_CHECK(check_bson_offer(source, terms));

  PlannedJob plan{.source = starting_source_file(job), .routes_tables = !source.declaration.topics.empty(), .fixed_settings = layout};
  if (source.declaration.tables_edition > 0) merge_patch(plan.fixed_settings, source.declaration.when);
  std::string one_topic_offer;
  std::string table_name;
  for (const std::string& name : choose_offers(source, terms, layout)) {
    const JobOffer& offer = source.declaration.offers.at(name);
    // Two offers may be the same, and their steps must run only once.
    const auto is_same = [&](const std::string& other) { return source.declaration.offers.at(other).file == offer.file; };
    if (std::ranges::none_of(terms.front().offers, is_same) && move_steps_to_sinks(name, offer, terms)) continue;
    merge_patch(plan.source, offer.file);
    if (!offer.has_one_topic) continue;
    plan.routes_tables = false;
    one_topic_offer = name;
    table_name = offer.table_name;
  }
  for (const auto& [name, offer] : source.declaration.offers) {
    if (suits_every_sink(offer, job.sinks, terms)) merge_patch(plan.source, offer.file);
  }
  plan_database_source(job, plan);
  for (const std::string& setting : source.declaration.unique_names)
    plan.fixed_settings[setting] =
        source.settings.contains(setting) ? source.settings.at(setting) : json::value(job.unique_name + source.unique_suffix);
  std::vector<RecordKind> kinds;
  for (std::size_t i = 0; i < terms.size(); ++i) {
    kinds.push_back(terms[i].kind);
    PlannedSink& sink = plan.sinks.emplace_back(plan_sink(job, job.sinks[i], terms[i], plan.routes_tables));
    if (!table_name.empty() && terms[i].kind == RecordKind::kChanges && !terms[i].wants(one_topic_offer))
      name_tables_by_record(sink, job.sinks[i].settings, table_name);
  }
  plan_events(source, job.sinks, kinds, plan);
  return plan;
}

}  // namespace sluice::config

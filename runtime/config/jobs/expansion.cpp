// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/expansion.hpp"

#include <algorithm>
#include <iterator>
#include <set>

#include <fmt/format.h>
#include <boost/json.hpp>
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/jobs/database_rules.hpp"
#include "runtime/config/jobs/event_plan.hpp"
#include "runtime/config/jobs/planner.hpp"
#include "runtime/config/jobs/several_sources.hpp"
#include "runtime/config/jobs/table_variant.hpp"
#include "runtime/config/jobs/unused_times.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/schemas.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/transform/whole_rows.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

WantedPlugin plugin_of_end(const Tree& end, const DaemonConfig& daemon) {
  const std::string pin = string_at(end, "plugin_version");
  const bool is_pinned_here = is_version_pin(pin) && !is_pinned_elsewhere(daemon, string_at(end, "node"));
  return {plugin_relative_to(end.origin.file, string_at(end, "plugin")), is_pinned_here ? pin : ""};
}

// Sorts the flat keys of an end into a connector document. A key that the plugin declares is the plugin's; the table `connector` reaches
// the daemon's setting of the same name.
Tree end_as_connector(const Tree& end, const PluginConnector& plugin, std::vector<Finding>& findings) {
  const json::object declared = setting_schemas(plugin);
  Tree document(Tree::Table{}, end.origin);
  Tree::Table settings;
  for (const TreeMember& member : *end.get<Tree::Table>()) {
    if (member.key == "connector" && member.value.get<Tree::Table>() != nullptr) {
      if (const Tree* other = member.value.find("plugin"))
        findings.push_back(error_at(other->origin, "remove `connector.plugin`; `plugin` names the plugin"));
      merge_below(document, member.value);
    } else if (member.key == "plugin" || (!declared.contains(member.key) && connector_schema().find(member.key) != nullptr)) {
      merge_below(document, Tree(Tree::Table{member}, end.origin));
    } else {
      settings.push_back(member);
    }
  }
  merge_below(document, Tree(Tree::Table{{"plugin_config", end.origin, Tree(std::move(settings), end.origin)}}, end.origin));
  for (const std::string_view key : {"key", "type", "edition", "streams"}) {
    const Tree* const derived = document.find(key);
    if (derived != nullptr && (key != "streams" || plugin.type == ConnectorType::kSource))
      findings.push_back(
          error_at(derived->origin, fmt::format("remove `{}`: it follows from the job's `name`, `edition` and [topic]", key)));
  }
  return document;
}

void append_steps(Tree& document, const Tree::Array& before, const Tree::Array& after) {
  if (before.empty() && after.empty()) return;
  merge_below(document, Tree(Tree::Table{{"transforms", document.origin, Tree(Tree::Array{}, document.origin)}}, document.origin));
  auto* const steps = document.find("transforms")->get<Tree::Array>();
  if (steps == nullptr) return;  // validation reports it
  steps->insert(steps->begin(), before.begin(), before.end());
  steps->insert(steps->end(), after.begin(), after.end());
}

// Derived steps come before the user's. One that the user has written too runs only once.
void add_derived(Tree& document, json::object derived) {
  const Tree* const verify = document.find("verify");
  if (verify != nullptr && verify->get<bool>() != nullptr) {
    if (!*verify->get<bool>()) derived.erase("verify");
    std::erase_if(*document.get<Tree::Table>(), [](const TreeMember& member) { return member.key == "verify"; });
  }
  // `event = true` asks for the derived table.
  std::erase_if(*document.get<Tree::Table>(),
                [](const TreeMember& member) { return member.key == "event" && tree_to_json(member.value) == true; });
  const json::value written = tree_to_json(document).as_object()["transforms"];
  if (json::value* const steps = derived.if_contains("transforms"); steps != nullptr && steps->is_array() && written.is_array()) {
    const auto repeated = std::ranges::remove_if(steps->get_array(), [&](json::value step) {
      if (step.is_object()) step.get_object().erase("when");
      return std::ranges::any_of(written.get_array(), [&](const json::value& own) {
        return own.is_object() && step.is_object() && has_settings(own.get_object(), step.get_object());
      });
    });
    steps->get_array().erase(repeated.begin(), repeated.end());
  }
  const Tree tree = json_to_tree(derived, Tree(false, document.origin));
  if (const Tree* steps = tree.find("transforms"); steps != nullptr && steps->get<Tree::Array>() != nullptr)
    append_steps(document, *steps->get<Tree::Array>(), {});
  merge_below(document, tree);
}

bool has_payload_split(const Tree& document) {
  const Tree* const written = document.find("transforms");
  const auto* const steps = written != nullptr ? written->get<Tree::Array>() : nullptr;
  return steps != nullptr && std::ranges::any_of(*steps, [](const Tree& step) {
           return string_at(step, "type") == "split" && (step.find("field") == nullptr || string_at(step, "field") == ".");
         });
}

Result<JobMember> member_of_job(const JobFile& job, const JobFile::End& end, const PluginConnector& plugin, const Tree& document,
                                std::string_view source) {
  JobMember member{.key = job.key_of(end),
                   .plugin = string_at(document, "plugin"),
                   .connector = plugin,
                   .settings = object_at(tree_to_json(document).as_object(), "plugin_config"),
                   .has_transforms = document.find("transforms") != nullptr,
                   .unique_suffix = "_" + end.name};
  SLUICE_TRY(member.declaration, declaration_for_settings(plugin, member.settings));
  json::object written = member.settings;
  if (document.find("output_format") != nullptr) written["output_format"] = true;  // for `unless`
  member.base = default_settings(member.declaration, job.edition, /*is_in_job=*/true, written, source);
  const json::value steps = tree_to_json(document).as_object()["transforms"];
  member.chooses_parser = parses_payload(steps) || (steps.is_array() ? steps.get_array().empty() : end.is_source && job.refuses_parser);
  if (const Tree* const event = document.find("event")) member.event = tree_to_json(*event);
  const std::string format = string_at(document, "output_format");
  member.encodes_output = document.find("output_format") != nullptr && format != "json" && format != "auto";
  member.keeps_whole_rows = transform::keeps_whole_rows(json::serialize(tree_to_json(document)));
  const Tree* const input = document.find("input_format");
  member.reads_text = input != nullptr && (string_at(document, "input_format") == "text" || string_at(*input, "type") == "text");
  member.splits_payload = has_payload_split(document);
  member.sets_key = steps.is_array() && std::ranges::any_of(steps.get_array(), [](const json::value& step) {
                      return step.is_object() && has_settings(step.get_object(), {{"type", "set_key"}});
                    });
  member.base["edition"] = job.edition;
  return member;
}

// Sinks name a table after its topic, so a source's only topic has the job's name, or its own in [sources.NAME].
client::TopicName topic_of_job(const JobFile& job, const JobDeclaration& source) {
  const std::string stream = stream_of_job(job.name);
  if (job.ends.front().name != "source") return {stream, job.ends.front().name};
  return {stream, source.topics.empty() ? job.name : "records"};
}

json::object topic_defaults_of(const JobFile& job, const DaemonConfig& daemon) {
  if (daemon.kafka) return {};  // Kafka's retention would also delete undelivered events
  const auto options_in = [](const Tree* table) {
    return table != nullptr && table->get<Tree::Table>() != nullptr ? tree_to_json(*table).as_object() : json::object();
  };
  const Tree* const defaults = daemon.defaults != nullptr ? daemon.defaults->find("topic") : nullptr;
  return job_topic_defaults(options_in(&job.topic), options_in(defaults), job.edition);
}

void add_topic_options(Tree& source, Tree options, std::vector<Finding>& findings) {
  validate(options, Schema{.kind = Kind::kTable, .members = topic_members()}, "topic", findings);
  auto* const streams = source.find("streams")->get<Tree::Array>();
  if (streams == nullptr || streams->empty()) return;
  options.origin = source.origin;
  merge_below(options, streams->front());
  streams->front() = std::move(options);
}

// Finds the SQL sinks in which the whole rows of one source would clear the columns of another.
class SharedTables {
 public:
  explicit SharedTables(const JobFile& job) : has_several_sources_(std::ranges::count_if(job.ends, &JobFile::End::is_source) > 1) {
    const auto may_route = [](const Tree& part) {
      const std::string text = json::serialize(tree_to_json(part));
      return text.contains(R"("type":"route)") || text.contains("Router\"") || text.contains(R"("$topic")");
    };
    routes_ = std::ranges::any_of(job.transforms, may_route) || std::ranges::any_of(job.ends, may_route, &JobFile::End::table);
  }

  // Each source has its own topic, which names the table by default.
  [[nodiscard]] bool is_shared(const JobMember& sink) const {
    if (!has_several_sources_ || !setting_schemas(sink.connector).contains("key_columns")) return false;
    const json::value* const table = sink.settings.if_contains("table");
    const std::string name = table != nullptr ? json::serialize(*table) : "{topic}";
    return routes_ || (!name.contains("{topic}") && !name.contains("{plain_name}"));
  }

  // `index` is in ExpandedJob::connectors.
  void add_sink(std::size_t index) { sinks_.insert(index); }

  // The step is in the sink, so that it covers stored records too, and a new source leaves the others running.
  void mark_rows_as_partial(ExpandedJob& part) const {
    const json::object step{{"type", "add_fields"}, {"fields", json::object{{"$headers.sluice.whole_row", "false"}}}};
    for (const std::size_t index : sinks_) {
      Tree& sink = part.connectors[index];
      append_steps(sink, {}, Tree::Array(1, json_to_tree(step, Tree(false, sink.origin))));
    }
  }

 private:
  bool has_several_sources_;
  bool routes_ = false;
  std::set<std::size_t> sinks_;
};

std::optional<ExpandedJob> expand_with_one_source(const JobFile& job, const DaemonConfig& daemon, const KnownPlugins& plugins,
                                                  SharedTables& shared, std::vector<Finding>& findings) {
  ExpandedJob out;
  JobSpec spec{
      .unique_name = "sluice_" + job.name, .topic_defaults = topic_defaults_of(job, daemon), .owns_stream = true, .edition = job.edition};
  for (const JobFile::End& end : job.ends) {
    const bool is_source = &end == &job.ends.front();
    const auto plugin =
        choose_connector(plugins, plugin_of_end(end.table, daemon), is_source ? ConnectorType::kSource : ConnectorType::kSink,
                         string_at(end.table, "connector"), end.table, findings);
    if (!plugin) continue;
    Tree& document = out.connectors.emplace_back(end_as_connector(end.table, *plugin, findings));
    if (is_source) append_steps(document, {}, job.transforms);
    document.origin.job_table = table_of_end(end.name, plugin->type == ConnectorType::kSink ? "sink" : "source");
    auto member = member_of_job(job, end, *plugin, document, spec.source.connector.id);
    if (member) {
      (is_source ? spec.source : spec.sinks.emplace_back()) = *std::move(member);
    } else {
      findings.push_back(error_at(end.table.origin, member.error().message()));
    }
  }
  if (has_errors(findings)) return std::nullopt;
  const auto variant = choose_table_variant(spec, job.edition, spec.source.settings);
  if (!variant) {
    findings.push_back(error_at(job.origin, variant.error().message()));
    return std::nullopt;
  }
  if (!variant->warning.empty())
    findings.push_back({.severity = Severity::kWarning, .origin = job.ends.front().table.origin, .message = variant->warning});

  // postgres_cdc_source recognises both forms as derived names, and does not adopt an existing slot with them.
  spec.source.unique_suffix = job.ends.front().name == "source" ? "" : spec.source.unique_suffix + "_source";
  spec.topic = topic_of_job(job, spec.source.declaration);
  // Retention does not wait in a routed topic that no sink reads.
  const bool may_leave_pattern = !spec.source.declaration.topics.empty() && spec.source.has_transforms;
  const bool reads_every_route = !may_leave_pattern && std::any_of(out.connectors.begin() + 1, out.connectors.end(),
                                                                   [](const Tree& sink) { return sink.find("streams") == nullptr; });
  spec.frees_events = job.edition >= 3 && reads_every_route && job.topic.find("cleanup") == nullptr;
  for (JobMember& sink : spec.sinks) sink.shares_table = shared.is_shared(sink);
  const auto plan = plan_connectors(spec);
  if (!plan) {
    findings.push_back(error_at(job.origin, plan.error().message()));
    return std::nullopt;
  }
  add_derived(out.connectors.front(), plan->source);
  add_topic_options(out.connectors.front(), job.topic, findings);
  const std::string source_config = json::serialize(object_at(tree_to_json(out.connectors.front()).as_object(), "plugin_config"));
  for (std::size_t i = 0; i < plan->sinks.size(); ++i) {
    Tree& sink = out.connectors[i + 1];
    check_steps_on_documents(sink, source_config, findings);
    add_derived(sink, plan->sinks[i].file);
    if (plan->sinks[i].needs_partial_rows) shared.add_sink(i + 1);
    if (!plan->sinks[i].note.empty()) out.notes.insert(plan->sinks[i].note);
    if (job.edition < 4)
      report_unused_time(spec.source.connector, out.connectors.front(), spec.sinks[i].connector, sink, findings, out.notes);
    if (job.edition < 3 && replaces_rows_by_default(spec.sinks[i], plan->sinks[i])) out.replacing_sinks.insert(spec.sinks[i].key);
    for (const auto& setting : plan->sinks[i].rewritten_settings) {
      Tree& written = *sink.find("plugin_config")->find(setting.key());
      written = json_to_tree(setting.value(), written);
    }
  }
  out.routes_tables = plan->routes_tables;
  out.sources.push_back(
      {plan->fixed_settings, spec.source.settings, !spec.source.declaration.unique_names.empty(), variant->other_settings});
  return has_errors(findings) ? std::nullopt : std::optional(std::move(out));
}

}  // namespace

std::string stream_of_job(const std::string& name) {
  const bool is_reserved = name == "kafka" || name == "dlq";
  return is_reserved ? name + "-job" : name;
}

std::set<WantedPlugin> plugins_of(const JobFile& job, const DaemonConfig& daemon) {
  std::set<WantedPlugin> wanted;
  for (const JobFile::End& end : job.ends) wanted.insert(plugin_of_end(end.table, daemon));
  return wanted;
}

std::optional<ExpandedJob> expand_job(const JobFile& job, const DaemonConfig& daemon, const KnownPlugins& plugins,
                                      std::vector<Finding>& findings) {
  std::vector<ExpandedJob> parts;
  SharedTables shared(job);
  for (const JobFile::End& source : job.ends) {
    if (!source.is_source) break;
    JobFile part = job;
    std::erase_if(part.ends, [&](const JobFile::End& end) { return end.is_source && end.name != source.name; });
    auto expanded = expand_with_one_source(part, daemon, plugins, shared, findings);
    if (!expanded) return std::nullopt;
    parts.push_back(*std::move(expanded));
  }
  if (parts.size() == 1) return std::move(parts.front());
  for (ExpandedJob& part : parts) shared.mark_rows_as_partial(part);
  unify_event_rules(parts);
  return join_sources(job, parts, findings);
}

}  // namespace sluice::config

// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/job_plan.hpp"

#include <algorithm>
#include <random>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/client/topic.hpp"
#include "runtime/app/commands/init/job_declaration.hpp"
#include "runtime/app/commands/init/job_files.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr std::string_view kLogOfRows = "writes a log, not a table: a row that the source sends again is added again, and none is deleted";

struct JobConnector {
  std::string key{};
  std::string plugin{};  // an id or an absolute path
  plugin::ConnectorDescriptor descriptor{};
  JobDeclaration declaration{};
};

// What the two ends have agreed on.
struct JobTerms {
  JobAcceptance acceptance{};
  std::vector<JobOffer> offers{};
  std::string topics{};  // empty if the sink reads the source's own topic
  bool is_mirror = false;
  bool can_verify = false;
  bool ignores_keys = false;
};

// RFC 7396.
void merge_job_patch(json::object& target, const json::object& patch) {
  for (const auto& member : patch) {
    if (member.value().is_null()) {
      target.stable_erase(member.key());
    } else if (member.value().is_object()) {
      json::value& table = target[member.key()];
      merge_job_patch(table.is_object() ? table.get_object() : table.emplace_object(), member.value().get_object());
    } else {
      target[member.key()] = member.value();
    }
  }
}

const plugin::ConnectorDescriptor* connector_of_type(const plugin::PluginDescription& plugin, const std::string& type) {
  const auto found = std::ranges::find(plugin.connectors, type == "sink", &plugin::ConnectorDescriptor::is_sink);
  return found == plugin.connectors.end() ? nullptr : &*found;
}

Result<JobConnector> make_job_connector(const std::string& plugin, const plugin::ConnectorDescriptor& descriptor,
                                        std::string_view variant) {
  const std::string suffix = descriptor.is_sink ? "_sink" : "_source";
  SLUICE_TRY(JobDeclaration declaration, read_job_declaration(descriptor, variant));
  return JobConnector{.key = descriptor.id.ends_with(suffix) ? descriptor.id : descriptor.id + suffix,
                      .plugin = plugin,
                      .descriptor = descriptor,
                      .declaration = std::move(declaration)};
}

// Inspects every installed plugin, so it is tried last.
Result<JobConnector> choose_job_variant(plugin::PluginCatalog& catalog, const std::string& name, const std::string& type) {
  std::vector<std::string> installed;
  for (const auto& [file, found] : catalog.list()) {
    const plugin::ConnectorDescriptor* const descriptor = found ? connector_of_type(*found, type) : nullptr;
    if (descriptor == nullptr) continue;
    installed.push_back(file.stem().string());
    const auto declaration = read_job_declaration(*descriptor, "");
    if (!declaration) continue;
    if (std::ranges::count(declaration->variants, name) > 0) return make_job_connector(installed.back(), *descriptor, name);
    installed.insert(installed.end(), declaration->variants.begin(), declaration->variants.end());
  }
  const std::string advice =
      installed.empty() ? "add a plugin directory with --plugin-path" : fmt::format("choose one of {}", fmt::join(installed, ", "));
  return fail(Errc::kInvalidArgument, fmt::format("`{}` is not an installed {} plugin; {}", name, type, advice));
}

Result<JobConnector> choose_job_connector(plugin::PluginCatalog& catalog, const std::string& name, const std::string& type) {
  std::string id = catalog.resolve(name) ? name : name + "_" + type;
  if (!catalog.resolve(id)) return choose_job_variant(catalog, name, type);
  if (id.contains('/') || id.ends_with(".so") || id.ends_with(".py")) id = fs::absolute(id).string();
  SLUICE_TRY(const plugin::PluginDescription description, catalog.inspect(id));
  const plugin::ConnectorDescriptor* const descriptor = connector_of_type(description, type);
  return descriptor != nullptr ? make_job_connector(id, *descriptor, "") : choose_job_variant(catalog, name, type);
}

bool agrees_on_changes(const JobDeclaration& source, const JobDeclaration& sink) {
  const auto acceptance = sink.accepts.find(RecordKind::kChanges);
  return acceptance != sink.accepts.end() && std::ranges::any_of(acceptance->second.wants, [&](const std::string& name) {
           const auto offer = source.offers.find(name);
           return offer != source.offers.end() && offer->second.sends_changes;
         });
}

// A row is also an object, and every record is also bytes.
Result<RecordKind> choose_accepted_kind(const JobConnector& source, const JobConnector& sink) {
  const auto& accepts = sink.declaration.accepts;
  const RecordKind produced = agrees_on_changes(source.declaration, sink.declaration) ? RecordKind::kChanges : source.declaration.produces;
  for (const RecordKind kind : {produced, produced == RecordKind::kRows ? RecordKind::kObjects : produced, RecordKind::kBytes}) {
    if (accepts.contains(kind)) return kind;
  }
  std::vector<std::string_view> accepted;
  accepted.reserve(accepts.size());
  for (const auto& entry : accepts) accepted.push_back(describe(entry.first));
  return fail(Errc::kInvalidArgument,
              fmt::format("`{}` produces {}, but `{}` accepts only {}; choose another pair, or write the job by hand with transforms that "
                          "convert the records",
                          source.descriptor.id, describe(produced), sink.descriptor.id, fmt::join(accepted, " and ")));
}

Result<JobTerms> agree_job_terms(const JobConnector& source, const JobConnector& sink) {
  SLUICE_TRY(const RecordKind kind, choose_accepted_kind(source, sink));
  JobTerms terms{.acceptance = sink.declaration.accepts.at(kind),
                 .topics = source.declaration.topics,
                 .ignores_keys = source.declaration.produces == RecordKind::kRows && kind < RecordKind::kRows};
  if (kind == RecordKind::kObjects || kind == RecordKind::kBytes) terms.acceptance.wants.emplace_back(kAppendOnlyOffer);
  for (const std::string& name : terms.acceptance.wants) {
    const auto offer = source.declaration.offers.find(name);
    if (offer == source.declaration.offers.end() || (offer->second.sends_changes && kind != RecordKind::kChanges)) continue;
    terms.offers.push_back(offer->second);
    if (offer->second.has_one_topic) terms.topics.clear();
    if (name == kMirrorOffer) terms.is_mirror = true;
  }
  terms.can_verify =
      terms.is_mirror && source.descriptor.action(kCompareAction) != nullptr && sink.descriptor.action(kCompareAction) != nullptr;
  return terms;
}

json::object starting_job_file(const JobConnector& connector, json::object stream, const std::string& unique_name) {
  json::object file{{"key", connector.key}, {"type", connector.descriptor.is_sink ? "sink" : "source"}, {"plugin", connector.plugin}};
  if (connector.descriptor.id != connector.plugin) file["connector"] = connector.descriptor.id;
  file["streams"].emplace_array().emplace_back(std::move(stream));
  merge_job_patch(file, connector.declaration.start);
  // Default names come from the connector's key, which is the same in every job.
  json::object names;
  for (const std::string& setting : connector.declaration.unique_names) names[setting] = unique_name;
  merge_job_patch(file, json::object{{"plugin_config", std::move(names)}});
  return file;
}

JobFile finish_job_file(const JobConnector& connector, json::object file, const JobEnd& end, std::string_view streams_comment, bool full) {
  merge_job_patch(file, end.connector);
  merge_job_patch(file, json::object{{"plugin_config", end.plugin_config}});
  return {.path = fs::path("connectors.d") / (connector.key + ".toml"),
          .text = connector_file_text(connector.descriptor, file, streams_comment, full)};
}

JobFile plan_source_file(const JobConnector& source, const JobTerms& terms, const client::TopicName& topic, const JobRequest& request) {
  json::object stream{{"stream", topic.stream}, {"topic", topic.topic}};
  std::string comment = terms.topics.empty() ? "The topic that this source writes."
                                             : "This topic holds the source's position. Each table gets its own topic in the same stream.";
  if (source.declaration.produces == RecordKind::kChanges) {
    stream["retention"] = json::object{{"age", "1d"}, {"bytes", "64MiB"}};
    stream["segment_bytes"] = "16MiB";
  } else {
    comment += " By default a topic keeps the newest 10 GiB of each partition.";
  }
  json::object file = starting_job_file(source, std::move(stream), request.unique_name);
  for (const JobOffer& offer : terms.offers) merge_job_patch(file, offer.file);
  return finish_job_file(source, std::move(file), request.source, comment, request.full);
}

JobFile plan_sink_file(const JobConnector& sink, const JobTerms& terms, const client::TopicName& topic, const JobRequest& request) {
  json::object stream{{"stream", topic.stream},
                      {terms.topics.empty() ? "topic" : "topic_pattern", terms.topics.empty() ? topic.topic : terms.topics}};
  json::object file = starting_job_file(sink, std::move(stream), request.unique_name);
  if (terms.is_mirror) {
    file["request_snapshots"] = true;
    if (terms.can_verify) file["verify"] = json::object{{"interval", "1d"}, {"rows_per_second", 5000}};
  } else if (!sink.descriptor.ordered) {
    file["ordering"] = "none";
  }
  merge_job_patch(file, terms.acceptance.file);
  std::string comment = "The records that this sink reads.";
  if (terms.ignores_keys) comment += fmt::format(" It {}.", kLogOfRows);
  return finish_job_file(sink, std::move(file), request.sink, comment, request.full);
}

}  // namespace

Result<JobPlan> plan_job(plugin::PluginCatalog& catalog, const JobRequest& request) {
  SLUICE_TRY(const client::TopicName topic, client::parse_topic_name(request.topic));
  SLUICE_TRY(const JobConnector source, choose_job_connector(catalog, request.source.plugin, "source"));
  SLUICE_TRY(const JobConnector sink, choose_job_connector(catalog, request.sink.plugin, "sink"));
  SLUICE_TRY(const JobTerms terms, agree_job_terms(source, sink));
  JobRequest named = request;
  if (named.unique_name.empty()) named.unique_name = fmt::format("sluice_{:08x}", std::random_device()());

  JobPlan plan{.source_key = source.key, .sink_key = sink.key};
  if (terms.ignores_keys) plan.note = fmt::format("{} {}.", sink.descriptor.id, kLogOfRows);
  plan.files.push_back({.path = "sluice.toml", .text = daemon_file_text(request.plugin_path)});
  plan.files.push_back(plan_source_file(source, terms, topic, named));
  plan.files.push_back(plan_sink_file(sink, terms, topic, named));
  plan.directories.emplace_back("connectors.d");
  for (const JobConnector* connector : {&source, &sink}) {
    if (!connector->declaration.directory.empty()) plan.directories.emplace_back(connector->declaration.directory);
  }
  return plan;
}

Result<void> write_job(const JobPlan& plan, const fs::path& root) {
  std::error_code error;
  for (const JobFile& file : plan.files) {
    if (const fs::path path = root / file.path; fs::exists(fs::symlink_status(path, error)))
      return fail(Errc::kInvalidArgument, fmt::format("{} already exists; choose another directory", path.string()));
  }
  for (const fs::path& directory : plan.directories) {
    fs::create_directories(root / directory, error);
    if (error) return fail(errno_error(error.value(), fmt::format("cannot create the directory {}", (root / directory).string())));
  }
  // Not world-readable, because users put passwords in these files.
  for (const JobFile& file : plan.files) SLUICE_CHECK(files::write_atomically(root / file.path, file.text, 0640));
  return {};
}

}  // namespace sluice::app

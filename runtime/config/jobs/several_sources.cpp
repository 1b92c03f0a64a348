// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/several_sources.hpp"

#include <algorithm>
#include <cctype>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

// Names the keys as a job file spells them.
std::set<std::string> differing_sink_keys(const json::object& one, const json::object& other) {
  std::set<std::string> keys;
  for (const auto& [left, right] : {std::pair(&one, &other), std::pair(&other, &one)}) {
    for (const auto& member : *left) {
      if (!right->contains(member.key()) || right->at(member.key()) != member.value()) keys.emplace(member.key());
    }
  }
  if (keys.erase("plugin_config") > 0) keys.merge(differing_sink_keys(object_at(one, "plugin_config"), object_at(other, "plugin_config")));
  keys.erase("streams");
  return keys;
}

// Spellings that PollingSettings::topic_of() gives one topic get one result.
std::string topic_of_polled_table(std::string name) {
  constexpr std::string_view kDefaultSchema = "public.";
  std::erase_if(name, [](char c) { return c == '"' || c == '`'; });
  if (name.starts_with(kDefaultSchema)) name.erase(0, kDefaultSchema.size());
  std::ranges::replace_if(name, [](unsigned char c) { return c < 0x80 && std::isalnum(c) == 0; }, '_');
  return name;
}

// Rows with equal keys from two sources would replace each other at the sink if they shared a topic.
std::set<std::string> known_topics_of(const Tree& source) {
  std::set<std::string> topics;
  if (const auto* streams = source.find("streams")->get<Tree::Array>(); streams != nullptr && !streams->empty())
    topics.insert(string_at(streams->front(), "topic"));
  json::object settings = object_at(tree_to_json(source).as_object(), "plugin_config");
  if (settings["topic_per_table"] != true || !settings["tables"].is_array()) return topics;
  for (const json::value& table : settings["tables"].get_array()) {
    if (table.is_string()) topics.insert(topic_of_polled_table(std::string(table.get_string())));
  }
  return topics;
}

void add_sink_inputs(Tree& sink, const Tree& other) {
  auto* const inputs = sink.find("streams")->get<Tree::Array>();
  const auto* const further = other.find("streams")->get<Tree::Array>();
  if (inputs == nullptr || further == nullptr) return;  // validation reports it
  for (const Tree& input : *further) {
    if (std::ranges::count(*inputs, tree_to_json(input), tree_to_json) == 0) inputs->push_back(input);
  }
}

Tree join_sink(const JobFile& job, const std::vector<ExpandedJob>& parts, std::size_t index, std::vector<Finding>& findings) {
  Tree sink = parts.front().connectors[index];
  for (std::size_t i = 0; i < parts.size(); ++i) {
    json::object planned = tree_to_json(parts[i].connectors[index]).as_object();
    const std::set<std::string> keys = differing_sink_keys(tree_to_json(sink).as_object(), planned);
    if (planned.contains("request_snapshots")) {
      findings.push_back(
          error_at(sink.origin, fmt::format("this sink mirrors `{}`, and a mirror has only one source; move the other sources "
                                            "to another job",
                                            job.ends[i].name)));
      break;
    }
    if (!keys.empty()) {
      findings.push_back(error_at(sink.origin, fmt::format("this sink needs different settings for the sources `{}` and `{}`: `{}`; set "
                                                           "them here, or move one source to another job",
                                                           job.ends.front().name, job.ends[i].name, fmt::join(keys, "`, `"))));
    }
    add_sink_inputs(sink, parts[i].connectors[index]);
  }
  return sink;
}

}  // namespace

std::optional<ExpandedJob> join_sources(const JobFile& job, const std::vector<ExpandedJob>& parts, std::vector<Finding>& findings) {
  ExpandedJob joined;
  std::set<std::string> topics;
  for (const ExpandedJob& part : parts) {
    const Tree& source = joined.connectors.emplace_back(part.connectors.front());
    joined.sources.push_back(part.sources.front());
    joined.notes.insert(part.notes.begin(), part.notes.end());
    for (const std::string& topic : known_topics_of(source)) {
      if (topics.insert(topic).second) continue;
      findings.push_back(
          error_at(source.origin, fmt::format("another source already writes the topic `{}`; give the source another name, or read "
                                              "that table with `table` in a source of its own",
                                              topic)));
    }
  }
  if (std::ranges::count_if(parts, &ExpandedJob::routes_tables) > 1) {
    findings.push_back(error_at(job.origin,
                                "two sources write a topic for each of their tables, which would merge tables of the same name; give each "
                                "source a job of its own"));
  }
  for (std::size_t i = 1; i < parts.front().connectors.size(); ++i) joined.connectors.push_back(join_sink(job, parts, i, findings));
  return has_errors(findings) ? std::nullopt : std::optional(std::move(joined));
}

}  // namespace sluice::config

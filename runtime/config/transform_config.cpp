// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/transform_config.hpp"

#include <algorithm>
#include <filesystem>
#include <optional>

#include <fmt/format.h>
#include <boost/json/serialize.hpp>

#include "codec/value/json.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/url_secrets.hpp"
#include "runtime/config/hidden_columns.hpp"
#include "runtime/config/module_support.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/transform/events/event_rule.hpp"
#include "runtime/transform/hiding/row_copies.hpp"

namespace sluice::config {
namespace {

constexpr std::size_t kChainErrorBytesMax = 2048;
constexpr std::int64_t kFirstDescribingEdition = 3;
constexpr std::int64_t kFirstStepDefaultsEdition = 4;

transform::Configured<std::unique_ptr<transform::Chain>> compile_chain(std::string_view text, const std::filesystem::path& file,
                                                                       const std::vector<std::string>& streams, bool is_sink) {
  const ModuleSupport& modules = module_support();
  transform::ChainOptions options{.directory = file.parent_path().string()};
  if (modules.make_codecs != nullptr) options.codecs = modules.make_codecs(file.parent_path());
  return modules.make_chain != nullptr ? modules.make_chain(text, options, streams, is_sink) : transform::Chain::create(text, options);
}

void collect_chain_secrets(const Tree& tree, const std::string& path, Secrets& secrets) {
  if (const auto* items = tree.get<Tree::Array>()) {
    for (std::size_t i = 0; i < items->size(); ++i) collect_chain_secrets((*items)[i], item_path(path, i), secrets);
  } else if (const auto* table = tree.get<Tree::Table>()) {
    for (const TreeMember& member : *table) {
      if (member.key == "fields" || member.key == "fallback" || member.key == "event") continue;  // its keys are the user's field names
      if (is_secret_name(member.key)) {
        collect_secrets(member.value, {.kind = Kind::kAny, .is_secret = true}, member_path(path, member.key), secrets);
      } else {
        collect_chain_secrets(member.value, member_path(path, member.key), secrets);
      }
    }
  }
}

// "/transforms/2/program" becomes "transforms[2].program".
std::string chain_key_path(const std::string& pointer) {
  std::string path;
  for (const auto& segment : std::filesystem::path(pointer).relative_path())
    path = path == "transforms" ? fmt::format("transforms[{}]", segment.string()) : member_path(path, segment.string());
  return path;
}

// A sink drops a duplicate before the destination has accepted the first copy, so that copy must not be discarded.
void check_deduplicating_sink(const Tree& connector, std::vector<Finding>& findings) {
  const Tree* failure = connector.find("failure");
  const Tree* steps = connector.find("transforms");
  if (failure == nullptr || steps == nullptr || string_at(connector, "type") != "sink") return;
  const Tree* transient = failure->find("transient");
  if (string_at(*failure, "record") != "skip" && (transient == nullptr || string_at(*transient, "then") != "skip")) return;
  for (const Tree& step : *steps->get<Tree::Array>()) {
    if (string_at(step, "type") != "deduplicate") continue;
    findings.push_back(error_at(step.origin,
                                "a sink that skips failed records cannot deduplicate, because it could lose every copy of a record; "
                                "use \"dead_letter\" or \"stop\" in [failure], or deduplicate in the source"));
  }
}

// Returns the rule of the setting `event` if that is on and valid.
std::optional<transform::EventRule> checked_event_rule(const Tree& connector, std::vector<Finding>& findings) {
  const std::string text = event_setting(connector);
  if (text.empty()) return std::nullopt;
  transform::Arena arena;
  auto rule = transform::EventRule::read(transform::parse_json(text, arena).value_or(transform::Value()));
  if (rule) return *std::move(rule);
  findings.push_back(
      error_at(connector.find("event")->origin, fmt::format("`{}`: {}", chain_key_path(rule.error().pointer), rule.error().message)));
  return std::nullopt;
}

void add_step_defaults(Tree& chain) {
  Tree* const written = chain.find("transforms");
  auto* const steps = written != nullptr ? written->get<Tree::Array>() : nullptr;
  if (steps == nullptr) return;
  for (Tree& step : *steps) {
    const std::string type = string_at(step, "type");
    const bool is_program = type == "jq" || type == "python";
    if (!is_program && type != "add_fields" && type != "update_fields" && type != "cast") continue;
    boost::json::object defaults;
    if (is_program) defaults["keep_missing"] = false;
    if (type == "cast" && string_at(step, "on_error") == "pass") defaults["partial"] = true;
    if (string_at(step, "mode") == "if_missing") defaults["replace_null"] = true;
    if (step.find("computed") != nullptr) defaults["now_precision"] = "ms";  // every destination's times hold milliseconds
    merge_below(step, json_to_tree(defaults, Tree(false, step.origin)));
  }
}

}  // namespace

std::string event_setting(const Tree& connector) {
  const Tree* const setting = connector.find("event");
  const bool is_off = setting == nullptr || (setting->get<bool>() != nullptr && !*setting->get<bool>());
  return is_off ? std::string() : boost::json::serialize(tree_to_json(*setting));
}

std::string read_transforms(const Tree& connector, Secrets& secrets, std::vector<Finding>& findings) {
  Tree::Table keys;
  for (const char* key : kChainSettings) {
    const Tree* value = connector.find(key);
    if (value == nullptr) continue;
    const auto* items = value->get<Tree::Array>();
    if (items == nullptr || !items->empty()) keys.push_back({.key = key, .key_origin = value->origin, .value = *value});
  }
  const auto rule = checked_event_rule(connector, findings);
  if (keys.empty() && !(rule && rule->splits_arrays_in_any_topic())) return {};
  if (const Tree* const event = connector.find("event"); rule)
    keys.push_back({.key = "event", .key_origin = event->origin, .value = *event});
  const Tree* const edition = connector.find("edition");
  const std::int64_t* const number = edition != nullptr ? edition->get<std::int64_t>() : nullptr;
  if (number != nullptr && *number >= kFirstDescribingEdition && std::ranges::count(keys, "transforms", &TreeMember::key) > 0)
    keys.push_back({.key = "describe_fields", .key_origin = edition->origin, .value = Tree(true, edition->origin)});
  Tree tree(std::move(keys), connector.origin);
  if (number != nullptr && *number >= kFirstStepDefaultsEdition) add_step_defaults(tree);
  collect_chain_secrets(tree, "", secrets);
  PluginConfig written = to_plugin_config(tree, findings);
  if (!check_chain_modules(tree, findings)) return std::move(written.json);
  const std::string type = string_at(connector, "type");  // empty in a preview
  const auto chain = compile_chain(written.json, connector.origin.file, {}, type != "source");
  if (!chain) {
    findings.push_back(error_at(origin_of_pointer(written.origins, chain.error().pointer),
                                fmt::format("`{}`: {}", chain_key_path(chain.error().pointer), chain.error().message)));
  } else if ((*chain)->routes() && type == "sink") {
    findings.push_back(error_at(origin_of_pointer(written.origins, "/transforms"),
                                "a sink's transforms cannot change the topic; route in the source and read the topics with "
                                "`topic_pattern`, or use Connect's routers and {kafka_topic}"));
  }
  if (chain) check_deduplicating_sink(connector, findings);
  return std::move(written.json);
}

void check_routing_sink(const Tree& connector, std::string_view plugin_config_json, std::vector<Finding>& findings) {
  const Tree* steps = connector.find("transforms");
  if (steps == nullptr || steps->get<Tree::Array>() == nullptr || string_at(connector, "type") != "sink") return;
  const bool is_mirror = plugin_config_json.contains(R"("mode":"cdc")");
  const bool uses_topic = plugin_config_json.contains("{topic}") || plugin_config_json.contains("{plain_name}");
  if (!is_mirror && (!uses_topic || plugin_config_json.contains("{kafka_topic}"))) return;
  for (const Tree& step : *steps->get<Tree::Array>()) {
    if (!string_at(step, "type").ends_with("Router") && step.find("route.by.field") == nullptr && step.find("route") == nullptr) continue;
    findings.push_back(error_at(step.origin, is_mirror ? "a sink in cdc mode cannot route; route in the source"
                                                       : "a sink's routers change only {kafka_topic}; use it instead of {topic}"));
  }
}

void check_steps_on_documents(const Tree& connector, std::string_view source_config_json, std::vector<Finding>& findings) {
  const Tree* const written = connector.find("transforms");
  if (written == nullptr || !source_config_json.contains(R"("envelope":"sluice")")) return;
  transform::Arena arena;
  const std::string text = boost::json::serialize(tree_to_json(*written));
  const transform::Value steps = transform::parse_json(text, arena).value_or(transform::Value());
  if (!source_config_json.contains(R"("raw_bson":true)")) {
    const transform::Value source = transform::parse_json(source_config_json, arena).value_or(transform::Value());
    const transform::Value* const columns = source.find("columns");
    if (const auto copy = columns != nullptr ? find_unhidden_copy(steps.items(), *columns) : std::nullopt) {
      findings.push_back(error_at(written->get<Tree::Array>()->at(copy->step).origin,
                                  fmt::format("this transform hides a value that the source's `columns` also put in {0}; add \"{0}\" to "
                                              "its `fields`, or remove the column",
                                              copy->field)));
    }
    return;
  }
  for (std::size_t i = 0; i < steps.items().size(); ++i) {
    if (!transform::needs_json_document(steps.items(), i)) continue;
    findings.push_back(error_at(written->get<Tree::Array>()->at(i).origin,
                                "this transform cannot reach the fields of a document, because the source sends it as BSON; set "
                                "`raw_bson = false` in the source to transform and store each document as JSON in the field `doc`"));
  }
}

Result<std::unique_ptr<transform::Chain>> make_chain(const ConnectorConfig& config) {
  std::vector<std::string> streams;
  streams.reserve(config.streams.size());
  for (const StreamConfig& entry : config.streams) streams.push_back(entry.name.stream);
  auto chain = compile_chain(config.transforms_json, config.origin.file, streams, config.type == ConnectorType::kSink);
  if (chain) return *std::move(chain);
  return fail(Errc::kInvalid, fmt::format("{}: `{}`: {}", config.origin.file, chain_key_path(chain.error().pointer),
                                          clean_text(chain.error().message, kChainErrorBytesMax, config.secrets)));
}

}  // namespace sluice::config

// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/job_declaration.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/toml/toml_reader.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

// In the order of RecordKind.
constexpr std::array<std::string_view, 4> kRecordKindNames{"bytes", "objects", "rows", "changes"};
constexpr std::array<std::string_view, 4> kRecordKindPhrases{"payloads of any format", "JSON objects", "rows with keys", "change events"};

// Takes the members of a declaration, and remembers the first mistake.
class DeclarationReader {
 public:
  JobDeclaration read(json::object root, bool is_sink, std::string_view variant) {
    JobDeclaration out;
    json::object variants = table(root, "variants");
    for (const auto& member : variants) out.variants.emplace_back(member.key());
    for (const auto& member : table(variants, variant)) root[member.key()] = member.value();
    out.start = table(root, "start");
    out.unique_names = texts(root, "unique_names");
    out.directory = text(root, "directory");
    if (out.directory.contains('/') || out.directory.starts_with('.')) note("`directory` must be a plain name");
    is_sink ? read_sink(root, out) : read_source(root, out);
    if (!root.empty()) note(fmt::format("a {} has no key `{}`", is_sink ? "sink" : "source", std::string_view(root.begin()->key())));
    return out;
  }
  [[nodiscard]] const std::string& mistake() const { return mistake_; }

 private:
  void read_source(json::object& root, JobDeclaration& out) {
    if (root.contains("produces")) out.produces = kind_named(text(root, "produces"));
    out.topics = text(root, "topics");
    for (json::object offers = table(root, "offers"); !offers.empty();) {
      const std::string name = offers.begin()->key();
      JobOffer& offer = out.offers[name];
      offer.file = table(offers, name);
      offer.has_one_topic = take(offer.file, "one_topic", json::kind::bool_) == true;
      offer.sends_changes = take(offer.file, "sends_changes", json::kind::bool_) == true;
    }
  }

  void read_sink(json::object& root, JobDeclaration& out) {
    for (json::object accepts = table(root, "accepts"); !accepts.empty();) {
      const std::string name = accepts.begin()->key();
      JobAcceptance& acceptance = out.accepts[kind_named(name)];
      acceptance.file = table(accepts, name);
      acceptance.wants = texts(acceptance.file, "wants");
    }
  }

  RecordKind kind_named(std::string_view name) {
    const auto* const found = std::ranges::find(kRecordKindNames, name);
    if (found != kRecordKindNames.end()) return static_cast<RecordKind>(found - kRecordKindNames.begin());
    note(fmt::format("`{}` is not one of {}", name, fmt::join(kRecordKindNames, ", ")));
    return RecordKind::kBytes;
  }

  // Removes the member. Returns null if it is missing or of another kind.
  json::value take(json::object& from, std::string_view key, json::kind kind) {
    json::value* const member = from.if_contains(key);
    if (member == nullptr) return nullptr;
    json::value value = std::move(*member);
    from.stable_erase(key);
    if (value.kind() == kind) return value;
    note(fmt::format("`{}` must be of the type {}", key, kind == json::kind::object ? "table" : std::string_view(json::to_string(kind))));
    return nullptr;
  }

  json::object table(json::object& from, std::string_view key) {
    const json::value value = take(from, key, json::kind::object);
    return value.is_object() ? value.get_object() : json::object();
  }

  std::string text(json::object& from, std::string_view key) {
    const json::value value = take(from, key, json::kind::string);
    return value.is_string() ? std::string(value.get_string()) : "";
  }

  std::vector<std::string> texts(json::object& from, std::string_view key) {
    const json::value value = take(from, key, json::kind::array);
    if (value.is_null()) return {};
    if (std::ranges::all_of(value.get_array(), [](const json::value& item) { return item.is_string(); }))
      return json::value_to<std::vector<std::string>>(value);
    note(fmt::format("`{}` must be a list of strings", key));
    return {};
  }

  void note(std::string mistake) {
    if (mistake_.empty()) mistake_ = std::move(mistake);
  }

  std::string mistake_;
};

// Such a sink takes any record. It is a mirror if `sluice mirror verify` can read its tables.
void accept_by_default(const plugin::ConnectorDescriptor& sink, JobDeclaration& declaration) {
  declaration.accepts[RecordKind::kBytes] = {};
  if (sink.action(kCompareAction) != nullptr) declaration.accepts[RecordKind::kChanges].wants = {kMirrorOffer, "bulk_changes"};
}

}  // namespace

std::string_view describe(RecordKind kind) {
  return kRecordKindPhrases.at(std::to_underlying(kind));
}

Result<JobDeclaration> read_job_declaration(const plugin::ConnectorDescriptor& connector, std::string_view variant) {
  const auto invalid = [&](std::string_view why) {
    return fail(Errc::kInvalidArgument,
                fmt::format("the job declaration of `{}` is invalid: {}; report it to the plugin's author", connector.id, printable(why)));
  };
  boost::system::error_code ignored;
  const json::value schema = json::parse(connector.config_schema_json, ignored);
  const json::value& text = value_field(schema, "x-sluice-job");
  if (!text.is_null() && !text.is_string()) return invalid("x-sluice-job is not a string");
  const auto tree = config::parse_toml(text.is_string() ? std::string_view(text.get_string()) : "", "job.toml");
  if (!tree) return invalid(config::to_string(tree.error()));
  std::vector<config::Finding> findings;
  const json::value root = json::parse(config::to_plugin_config(*tree, findings).json, ignored);
  if (!findings.empty()) return invalid(config::to_string(findings.front()));
  if (!root.is_object()) return invalid("it is nested too deeply");
  DeclarationReader reader;
  JobDeclaration declaration = reader.read(root.get_object(), connector.is_sink, variant);
  if (!reader.mistake().empty()) return invalid(reader.mistake());
  if (connector.is_sink && declaration.accepts.empty()) accept_by_default(connector, declaration);
  return declaration;
}

}  // namespace sluice::app

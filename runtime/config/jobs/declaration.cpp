// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/declaration.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/json.hpp>

#include "runtime/base/printable.hpp"
#include "runtime/config/jobs/database_rules.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/tree_json.hpp"

namespace sluice::config {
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
    out.when = table(root, "when");
    if (const json::value list = take(root, "defaults", json::kind::array); list.is_array()) {
      for (const json::value& item : list.get_array()) out.defaults.push_back(read_defaults(item));
    }
    out.unique_names = texts(root, "unique_names");
    out.event_lists = texts(root, "event_lists");
    if (is_sink) out.refuses = texts(root, "refuses");
    out.directory = text(root, "directory");
    if (out.directory.contains('/') || out.directory.starts_with('.')) note("`directory` must be a plain name");
    out.node_local_with = texts(root, "node_local_with");
    out.name_templates = texts(root, "name_templates");
    out.fixed_names = texts(root, "fixed_names");
    json::object test = table(root, "test");
    out.test = {.settings = table(test, "plugin_config"), .creates = text(test, "creates"), .only_with = text(test, "only_with")};
    if (!test.empty()) note(fmt::format("[test] has no key `{}`", std::string_view(test.begin()->key())));
    out.url = read_url(table(root, "url"));
    is_sink ? read_sink(root, out) : read_source(root, out);
    if (!root.empty()) note(fmt::format("a {} has no key `{}`", is_sink ? "sink" : "source", std::string_view(root.begin()->key())));
    return out;
  }
  [[nodiscard]] const std::string& mistake() const { return mistake_; }

 private:
  JobDefaults read_defaults(const json::value& item) {
    JobDefaults out{.file = item.is_object() ? item.get_object() : json::object()};
    const json::value edition = take(out.file, "edition", json::kind::int64);
    out.edition = edition.is_int64() ? edition.get_int64() : 1;
    out.is_for_jobs_only = take(out.file, "jobs_only", json::kind::bool_) == true;
    if (out.edition < 2 && !out.is_for_jobs_only) note("[[defaults]] needs an `edition` of at least 2, or `jobs_only`");
    out.when = table(out.file, "when");
    for (json::object ends = table(out.file, "when_ends"); !ends.empty();) {
      const std::string name = ends.begin()->key();
      out.when_ends[name] = json::value_from(texts(ends, name));
    }
    out.unless = texts(out.file, "unless");
    out.with = texts(out.file, "with");
    out.sources = texts(out.file, "sources");
    return out;
  }

  void read_source(json::object& root, JobDeclaration& out) {
    if (root.contains("produces")) out.produces = kind_named(text(root, "produces"));
    out.topics = text(root, "topics");
    out.key_setting = text(root, "key_setting");
    if (const json::value edition = take(root, "tables_edition", json::kind::int64); edition.is_int64())
      out.tables_edition = edition.get_int64();
    if (const json::value edition = take(root, "edition", json::kind::int64); edition.is_int64()) out.edition = edition.get_int64();
    out.before_edition = table(root, "before_edition");
    if (root.contains("origin")) out.origin = texts(root, "origin");
    out.acknowledges = take(root, "acknowledges", json::kind::bool_) == true;
    out.misses_updates = take(root, "misses_updates", json::kind::bool_) == true;
    out.sends_nulls = take(root, "sends_nulls", json::kind::bool_) == true;
    out.misses_late_rows = take(root, "misses_late_rows", json::kind::bool_) == true;
    out.sends_deletes = take(root, "sends_deletes", json::kind::bool_) == true;
    json::object tables = table(root, "tables");
    out.tables = {.all = text(tables, "all"), .quote = text(tables, "quote")};
    if (!tables.empty()) note(fmt::format("[tables] has no key `{}`", std::string_view(tables.begin()->key())));
    for (json::object offers = table(root, "offers"); !offers.empty();) {
      const std::string name = offers.begin()->key();
      JobOffer& offer = out.offers[name];
      offer.file = table(offers, name);
      offer.has_one_topic = take(offer.file, "one_topic", json::kind::bool_) == true;
      offer.sends_changes = take(offer.file, "sends_changes", json::kind::bool_) == true;
      offer.when = table(offer.file, "when");
      offer.table_name = text(offer.file, "table_name");
      offer.sinks = texts(offer.file, "sinks");
    }
  }

  // The password reaches the plugin through a variable, so it could not be escaped for a longer text.
  void check_password_placeholders(const json::object& url) {
    const std::string all = json::serialize(url);
    for (std::size_t at = all.find("{password}"); at != std::string::npos; at = all.find("{password}", at + 1)) {
      if (!std::string_view(all).substr(at - 2).starts_with(R"(:"{password}")")) note("{password} must be the whole value of a setting");
    }
  }

  JobUrl read_url(json::object url) {
    check_password_placeholders(url);
    JobUrl out{.from_files = table(url, "from_files"),
               .from_database = table(url, "from_database"),
               .idempotent_with = text(url, "idempotent_with"),
               .key_field = text(url, "key_field"),
               .form = text(url, "form"),
               .example = text(url, "example"),
               .token = text(url, "token"),
               .is_for_copy = take(url, "copy", json::kind::bool_) != false};
    for (json::object below = table(url, "below_path"); !below.empty();) {
      const std::string name = below.begin()->key();
      out.below_path.emplace_back(texts(below, name)).push_back(name);
    }
    const json::object common = table(url, "settings");
    for (json::object schemes = table(url, "schemes"); !schemes.empty();) {
      const std::string name = schemes.begin()->key();
      if (!is_url_scheme(name)) note(fmt::format("the URL scheme `{}` may have only a-z, 0-9 and +-._", name));
      json::object keys = table(schemes, name);
      const json::value port = take(keys, "port", json::kind::int64);
      JobUrlScheme scheme{.settings = common, .port = port.is_int64() ? port.get_int64() : 0};
      merge_patch(scheme.settings, table(keys, "settings"));
      if (!keys.empty()) note(fmt::format("a URL scheme has no key `{}`", std::string_view(keys.begin()->key())));
      out.schemes[name] = std::move(scheme);
    }
    if (!url.empty()) note(fmt::format("[url] has no key `{}`", std::string_view(url.begin()->key())));
    return out;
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

json::object schema_object(const PluginConnector& connector) {
  boost::system::error_code ignored;
  const json::value schema = json::parse(connector.config_schema_json, ignored);
  return schema.is_object() ? schema.get_object() : json::object();
}

// Such a sink takes any record. It is a mirror if `sluice mirror verify` can read its tables.
void accept_by_default(const PluginConnector& sink, JobDeclaration& declaration) {
  declaration.accepts[RecordKind::kBytes] = {};
  if (sink.compares) declaration.accepts[RecordKind::kChanges].wants = {kMirrorOffer, "bulk_changes"};
}

bool has_endings(const json::object& settings, const json::object& wanted) {
  return std::ranges::all_of(wanted, [&](const auto& member) {
    const json::value* const value = settings.if_contains(member.key());
    return value != nullptr && value->is_string() && std::ranges::any_of(member.value().get_array(), [&](const json::value& ending) {
             return boost::algorithm::iends_with(value->get_string(), ending.get_string());
           });
  });
}

}  // namespace

std::string_view describe(RecordKind kind) {
  return kRecordKindPhrases.at(std::to_underlying(kind));
}

bool is_url_scheme(std::string_view text) {
  return !text.empty() && text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-._") == std::string_view::npos;
}

Result<JobDeclaration> read_job_declaration(const PluginConnector& connector, std::string_view variant) {
  const auto invalid = [&](std::string_view why) {
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("the job declaration of `{}` is invalid: {}; report it to the plugin's author", connector.id, printable(why)));
  };
  boost::system::error_code ignored;
  const json::value text = schema_object(connector)["x-sluice-job"];
  if (!text.is_null() && !text.is_string()) return invalid("x-sluice-job is not a string");
  const auto tree = parse_toml(text.is_string() ? std::string_view(text.get_string()) : "", "job.toml");
  if (!tree) return invalid(to_string(tree.error()));
  std::vector<Finding> findings;
  const json::value root = json::parse(to_plugin_config(*tree, findings).json, ignored);
  if (!findings.empty()) return invalid(to_string(findings.front()));
  if (!root.is_object()) return invalid("it is nested too deeply");
  DeclarationReader reader;
  JobDeclaration declaration = reader.read(root.get_object(), connector.type == ConnectorType::kSink, variant);
  if (!reader.mistake().empty()) return invalid(reader.mistake());
  if (declaration.origin) {
    const json::object settings = setting_schemas(connector);
    for (const std::string& path : *declaration.origin) {
      if (!settings.contains(path.substr(0, path.find('.')))) return invalid(fmt::format("`origin` names the unknown setting `{}`", path));
    }
  }
  if (connector.type == ConnectorType::kSink && declaration.accepts.empty()) accept_by_default(connector, declaration);
  add_row_guard(connector, declaration);
  return declaration;
}

Result<JobDeclaration> declaration_for_settings(const PluginConnector& connector, const json::object& settings) {
  SLUICE_TRY(JobDeclaration plain, read_job_declaration(connector, ""));
  for (const std::string& name : plain.variants) {
    SLUICE_TRY(JobDeclaration variant, read_job_declaration(connector, name));
    if (!variant.when.empty() && has_settings(settings, variant.when)) return variant;
  }
  return plain;
}

json::object default_settings(const JobDeclaration& declaration, std::int64_t edition, bool is_in_job, const json::object& settings,
                              std::string_view source) {
  json::object file;
  for (const JobDefaults& defaults : declaration.defaults) {
    if (defaults.edition > edition || (defaults.is_for_jobs_only && !is_in_job) || !has_settings(settings, defaults.when)) continue;
    if (!has_endings(settings, defaults.when_ends)) continue;
    if (!defaults.sources.empty() && std::ranges::count(defaults.sources, source) == 0) continue;
    const auto is_set = [&](const std::string& key) { return settings.contains(key); };
    if (std::ranges::all_of(defaults.with, is_set) && std::ranges::none_of(defaults.unless, is_set)) merge_patch(file, defaults.file);
  }
  return file;
}

bool has_settings(const json::object& settings, const json::object& wanted) {
  return std::ranges::all_of(wanted, [&](const auto& member) {
    const json::value* const value = settings.if_contains(member.key());
    const json::array* const choices = member.value().if_array();
    return value != nullptr && (*value == member.value() || (choices != nullptr && std::ranges::count(*choices, *value) > 0));
  });
}

json::object setting_schemas(const PluginConnector& connector) {
  return object_at(schema_object(connector), "properties");
}

}  // namespace sluice::config

// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/translate.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include <fmt/format.h>
#include <sluice/utf8.hpp>

#include "core/base/checksum.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/translation/providers.hpp"
#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

constexpr std::size_t kSluiceKeyBytesMax = 64;
constexpr std::size_t kNameHashDigits = 8;
constexpr std::size_t kConnectNameBytesMax = 255;
constexpr std::size_t kConnectKeyBytesMax = 1024;
// In these keys, a shell variable would silently select nothing. Java rejects it as a regular expression.
constexpr std::array kFilterKeyEndings{"clude.list", "whitelist", "blacklist", "regex", ".pattern"};

std::optional<std::string> size_or_encoding_problem(const Properties& values) {
  if (values.size() > kConfigKeysMax) return fmt::format("there are more than {} keys", kConfigKeysMax);
  std::size_t bytes = 0;
  for (const auto& [key, value] : values) {
    bytes += key.size() + value.size();
    if (bytes > kConfigBytesMax) return fmt::format("the keys and values are larger than {} KiB", kConfigBytesMax >> 10U);
    if (key.size() > kConnectKeyBytesMax) return fmt::format("a key is longer than {} bytes", kConnectKeyBytesMax);
    if (!is_utf8(key) || !is_utf8(value)) return "a key or value is not UTF-8";
    if (key.contains('\0') || value.contains('\0') || has_reference(key)) return "a key or value contains NUL or U+FDD0";
  }
  return std::nullopt;
}

std::string read_connector_name(Keys& keys) {
  std::string name = keys.require("name");
  if (name.size() > kConnectNameBytesMax || std::ranges::any_of(name, [](unsigned char c) { return c < ' ' || c == 0x7F; }))
    keys.refuse("name", fmt::format("a name can have at most {} bytes, and no control characters", kConnectNameBytesMax));
  return name;
}

void merge_settings(boost::json::object& into, const boost::json::object& from) {
  for (const auto& member : from) {
    if (member.value().is_object()) {
      merge_settings(subtable(into, member.key()), member.value().get_object());
    } else {
      into[member.key()] = member.value();
    }
  }
}

boost::json::object run_class(const ConnectorClass& type, Job& job, Keys& worker) {
  read_converters(job, worker, type.is_source);
  read_transforms(job, type.is_source);
  if (!type.is_source) read_topics(job);
  const boost::json::object shared = read_framework_keys(job, worker, type.is_source);
  type.translate(job);
  if (type.is_source) read_topic_creation(job, worker);
  boost::json::object definition{{"key", job.key}, {"type", type.is_source ? "source" : "sink"}, {"plugin", job.plugin}};
  definition["streams"] = job.streams;
  write_conversion(job, type.is_source, definition);
  merge_settings(definition, shared);
  merge_settings(definition, job.settings);
  definition["plugin_config"] = job.plugin_config;
  return definition;
}

// Checks the references and shell variables in the values that were mapped. `label` comes before a key in a warning.
void check_mapped_values(Keys& keys, const Providers& providers, bool is_complete, std::string_view label,
                         std::vector<std::string>& warnings) {
  for (const KeyResult& result : keys.results()) {
    if (result.use != Use::kMapped) continue;
    const std::string value = keys.peek(result.key).value_or("");
    // A converter is not in the definition if its keys or values pass unconverted.
    if (is_complete && !matches_pattern("*.converter.*", result.key) && !providers.is_written(value))
      keys.refuse(result.key, "this value cannot come from a config provider; write the value here");
    if (!has_shell_variable(value)) continue;
    if (std::ranges::any_of(kFilterKeyEndings, [&](const char* ending) { return result.key.ends_with(ending); })) {
      keys.refuse(result.key, "the value has a shell variable, which Connect does not expand either; expand it first, with envsubst");
    } else {
      warnings.push_back(fmt::format(
          "{}{} has a shell variable, which stays as text, as in Connect; expand it first, or write ${{env:NAME}}", label, result.key));
    }
  }
}

void warn_of_unknown_keys(Translation& translation) {
  std::vector<std::string> names;
  for (const KeyResult& result : translation.keys) {
    if (result.use == Use::kUnknown) names.push_back(clean_text(result.key, kConnectKeyBytesMax));
  }
  if (!names.empty()) translation.warnings.push_back(fmt::format("Sluice ignores these keys: {}", fmt::join(names, ", ")));
}

// A connector's or a worker's properties, after Providers::mark().
struct MarkedValues {
  Properties values{};
  Properties problems{};
  Properties provided{};
  Keys keys{Properties()};  // of the latest round

  // Resolves the values that the latest round needed. Returns whether there were any.
  bool resolve_needed(const Providers& providers, const ResolveReference& resolve, Purpose purpose) {
    bool found = false;
    for (auto& [key, value] : values) {
      const bool is_needed = (has_reference(value) && keys.is_read(key) && keys.is_refused(key)) ||
                             (purpose == Purpose::kRun && keys.embedded_references().contains(key));
      if (!is_needed || problems.contains(key) || key == "name" || key == "connector.class") continue;
      found = true;
      if (auto resolved = providers.resolved(value, resolve)) {
        provided[key] = value = *std::move(resolved);
      } else {
        problems[key] = std::move(resolved).error();
      }
    }
    return found;
  }
};

Translation translate_marked(MarkedValues& own, MarkedValues& inherited, Providers providers, const Properties& worker, Purpose purpose) {
  Keys& keys = own.keys = Keys(own.values);
  Keys& worker_keys = inherited.keys = Keys(inherited.values);
  for (const auto& [key, problem] : own.problems) keys.refuse(key, problem);

  Translation out{.name = read_connector_name(keys)};
  out.key = connector_key(out.name);
  const std::string class_name = keys.require("connector.class");
  out.connector_class = find_class(class_name);
  if (out.connector_class == nullptr) {
    keys.refuse("connector.class", unsupported_class_reason(class_name));
    // Only the class knows what its other keys mean.
    out.keys = keys.results();
    std::erase_if(out.keys, [](const KeyResult& result) { return result.key != "connector.class"; });
    return out;
  }
  Job job{.keys = keys, .worker = worker, .name = out.name, .key = out.key, .chooses_defaults = purpose == Purpose::kStore};
  boost::json::value definition = run_class(*out.connector_class, job, worker_keys);
  providers.write_references(definition);
  for (const auto& [key, problem] : inherited.problems) {
    if (worker_keys.is_used(key)) worker_keys.refuse(key, problem);
  }
  out.warnings = std::move(job.warnings);
  check_mapped_values(keys, providers, !keys.has_refusal() && !worker_keys.has_refusal(), "", out.warnings);
  check_mapped_values(worker_keys, providers, false, "the worker's ", out.warnings);

  out.implied = std::move(job.implied);
  out.keys = keys.results();
  warn_of_unknown_keys(out);
  for (KeyResult& result : worker_keys.results()) {
    if (result.use == Use::kRefused) out.keys.push_back({result.key, result.use, "in the worker's settings: " + result.reason});
  }
  for (const auto& [key, value] : worker) {
    if (worker_keys.is_used(key) || matches_pattern("config.providers.*.class", key)) out.used_worker.emplace(key, value);
  }
  (keys.has_refusal() || worker_keys.has_refusal() ? out.incomplete : out.definition) = std::move(definition.get_object());
  return out;
}

}  // namespace

void keep_released_events(const boost::json::value& stored, boost::json::object& definition) {
  boost::system::error_code ignored;
  const boost::json::value* const envelope = stored.find_pointer("/plugin_config/envelope", ignored);
  const boost::json::value* const drop_in = stored.find_pointer("/plugin_config/debezium/drop_in", ignored);
  if (drop_in != nullptr ? *drop_in != false : envelope == nullptr || *envelope != "debezium") return;
  boost::json::value* const settings = definition.if_contains("plugin_config");
  boost::json::value* const options = settings == nullptr ? nullptr : settings->find_pointer("/debezium", ignored);
  // A deferred definition has no settings yet. Those that are added here override its translation.
  const bool is_deferred = settings == nullptr && definition.at("plugin").as_string().ends_with("_cdc_source");
  for (const char* key : {"drop_in", "replace_null_with_default"}) {
    if (is_deferred) subtable(subtable(definition, "plugin_config"), "debezium")[key] = false;
    if (options != nullptr) options->as_object().erase(key);
  }
}

std::string connector_key(std::string_view name) {
  std::string key;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80 && std::isalnum(byte) != 0) {
      key += static_cast<char>(std::tolower(byte));
    } else if (!key.empty() && !key.ends_with('_')) {
      key += '_';
    }
  }
  if (key.empty() || key.front() < 'a') key.insert(0, "connect_");
  if (key == name && key.size() <= kSluiceKeyBytesMax && !key.ends_with('_')) return key;
  key.resize(std::min(key.size(), kSluiceKeyBytesMax - kNameHashDigits - 1));
  return fmt::format("{}{}{:08x}", key, key.ends_with('_') ? "" : "_", xxh3_64(as_bytes(name)) >> 32U);
}

std::string Translation::refusals() const {
  std::string lines;
  for (const KeyResult& result : keys) {
    if (result.use == Use::kRefused)
      lines += fmt::format("{}{}: {}", lines.empty() ? "" : "\n", clean_text(result.key, kConnectKeyBytesMax), result.reason);
  }
  return lines;
}

Translation translate(const Properties& config, const Properties& worker, const ResolveReference& resolve, Purpose purpose) {
  if (auto problem = size_or_encoding_problem(config)) return {.keys = {{"config", Use::kRefused, *std::move(problem)}}};
  if (auto problem = size_or_encoding_problem(worker)) return {.keys = {{"worker", Use::kRefused, *std::move(problem)}}};
  Providers providers(worker);
  MarkedValues own;
  MarkedValues inherited;
  own.values = providers.mark(config, own.problems);
  inherited.values = providers.mark(worker, inherited.problems);
  // Each further round has fewer keys with references.
  for (bool has_resolved = false;; has_resolved = true) {
    Translation out = translate_marked(own, inherited, providers, worker, purpose);
    out.is_deferred = has_resolved || !own.keys.embedded_references().empty();
    out.provided = own.provided;
    if (!resolve || (!own.resolve_needed(providers, resolve, purpose) && !inherited.resolve_needed(providers, resolve, purpose)))
      return out;
  }
}

}  // namespace sluice::connect

// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <fmt/format.h>
#include <boost/json/serialize.hpp>

#include "runtime/base/text.hpp"
#include "runtime/modules/connect/smt/connect_chain.hpp"
#include "runtime/modules/connect/smt/settings.hpp"
#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

constexpr std::size_t kTransformsMax = 100;
constexpr int kRefusedBuildsMax = 30;  // of all steps, because compiling a regular expression can be slow
constexpr std::size_t kShownProblemBytesMax = 400;

std::vector<std::string> distinct_aliases(Keys& keys, std::string_view key) {
  std::vector<std::string> aliases;
  for (std::string& alias : keys.take_list(key)) {
    if (aliases.size() == kTransformsMax || alias.contains('*') || alias.size() > 200) {
      keys.refuse(key, fmt::format("the list can have at most {} names, each of at most 200 bytes and without `*`", kTransformsMax));
      return {};
    }
    if (std::ranges::count(aliases, alias) == 0) aliases.push_back(std::move(alias));
  }
  return aliases;
}

// Takes the keys below GROUP.ALIAS., except those of a longer alias that begins with this one.
boost::json::object take_step_options(Keys& keys, std::string_view group, const std::string& alias,
                                      const std::vector<std::string>& aliases) {
  const std::string prefix = fmt::format("{}.{}.", group, alias);
  boost::json::object table{{"type", keys.require(prefix + "type")}};
  keys.harmless(prefix + "plugin.version", "Sluice has one version of each class");
  for (const std::string& key : keys.matching(prefix + '*')) {
    const std::string_view path = std::string_view(key).substr(group.size() + 1);
    const auto is_owner = [&](const std::string& other) { return other.size() > alias.size() && path.starts_with(other + '.'); };
    const std::string option = key.substr(prefix.size());
    if (option != "type" && option != "plugin.version" && std::ranges::none_of(aliases, is_owner))
      table[option] = keys.take_verbatim(key).value_or("");
  }
  return table;
}

// Whether the original class has this option, which changes records and which Sluice's class lacks.
bool is_missing_option(std::string_view type, std::string_view option) {
  return type.ends_with("ExtractNewRecordState") && option == "drop.fields.header.name";
}

// Removes the option that `problem` is about from a transform or predicate, unless it changes records.
bool drop_ignored_option(Keys& keys, boost::json::object& table, const std::string& prefix, std::string_view option,
                         std::string_view problem) {
  const std::string start = fmt::format("\"{}\" {}", option, smt::kUnreadOptionText);
  if (!problem.starts_with(start) || is_missing_option(table.at("type").as_string(), option) || table.erase(option) == 0) return false;
  keys.ignore(prefix + std::string(option), fmt::format("the class has no such option; {}", problem.substr(start.size())));
  return true;
}

// Builds the step as the daemon will. Each option that it rejects is refused, or removed if it has no effect.
void check_step(Keys& keys, boost::json::object& step, const std::string& prefix, const std::string& predicate_prefix, bool is_source,
                int& refused_builds) {
  for (int round = 0; refused_builds < kRefusedBuildsMax && !keys.is_refused(prefix + "type"); ++round) {
    const boost::json::object config{{"input_format", "JsonConverter"}, {"transforms", boost::json::array(1, step)}};
    const auto chain = smt::create_chain(boost::json::serialize(config), {}, {}, !is_source);
    if (chain) return;
    ++refused_builds;
    std::string_view option = chain.error().pointer;
    option.remove_prefix(std::min(option.size(), std::string_view("/transforms/0/").size()));
    const std::string problem = clean_text(chain.error().message, kShownProblemBytesMax);
    if (option == "predicate" || option.starts_with("predicate/")) {
      option.remove_prefix(option.find('/') + 1);
      if (drop_ignored_option(keys, subtable(step, "predicate"), predicate_prefix, option, problem)) continue;
      const std::string key = predicate_prefix + std::string(option);
      keys.refuse(keys.has(key) ? key : predicate_prefix + "type", problem);
      step.erase("predicate");
      step.erase("negate");
    } else if (option == "type") {
      keys.refuse(prefix + "type", fmt::format("Sluice does not have the transform {}, and cannot load Java classes",
                                               clean_text(step.at("type").as_string(), kShownProblemBytesMax)));
    } else if (!drop_ignored_option(keys, step, prefix, option, problem)) {
      const std::string key = prefix + std::string(option);
      // A missing option has no key of its own, and may be missing only because an earlier round removed it.
      if (!keys.has(key)) return round == 0 ? keys.refuse(prefix + "type", problem) : void();
      keys.refuse(key, problem);
      step.erase(option);
    }
  }
}

}  // namespace

void read_transforms(Job& job, bool is_source) {
  Keys& keys = job.keys;
  const std::vector<std::string> aliases = distinct_aliases(keys, "transforms");
  const std::vector<std::string> predicates = distinct_aliases(keys, "predicates");
  int refused_builds = 0;
  for (const std::string& alias : aliases) {
    const std::string prefix = fmt::format("transforms.{}.", alias);
    boost::json::object step = take_step_options(keys, "transforms", alias, aliases);
    step["name"] = alias;
    step.erase("predicate");
    const std::string predicate = keys.take(prefix + "predicate", "");
    if (std::ranges::count(predicates, predicate) > 0) {
      boost::json::object options = take_step_options(keys, "predicates", predicate, predicates);
      step["predicate"] = std::move(options);
    } else if (!predicate.empty()) {
      keys.refuse(prefix + "predicate", "the list in `predicates` does not have this name");
      step.erase("negate");
    }
    apply_debezium_version(job, step, prefix, is_source);
    check_step(keys, step, prefix, fmt::format("predicates.{}.", predicate), is_source, refused_builds);
    job.transforms.emplace_back(std::move(step));
  }
  for (const std::string& key : keys.matching("transforms.*.type")) {
    if (!keys.is_used(key))
      job.warnings.push_back(fmt::format("{} has no effect, as in Connect, because `transforms` does not list that transform", key));
  }
  for (const std::string& key : keys.matching("transforms.*")) {
    if (!keys.is_used(key)) keys.harmless(key, "Connect ignores a transform that `transforms` does not list");
  }
  for (const std::string& key : keys.matching("predicates.*")) {
    if (!keys.is_used(key)) keys.harmless(key, "no transform uses this predicate");
  }
}

}  // namespace sluice::connect

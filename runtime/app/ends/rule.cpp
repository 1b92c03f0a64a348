// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/ends/rule.hpp"

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>

#include <fmt/format.h>
#include <sluice/edit_distance.hpp>

#include "runtime/config/kafka_topics.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::app {
namespace {

// Shorter words differ by one letter on purpose, as in `orders_a` and `orders_b`.
constexpr std::ptrdiff_t kMisspeltWordLettersMin = 4;

bool is_input_pattern(const client::TopicName& input) {
  return pipeline::is_pattern({.name = input, .topic = {}});
}

bool input_matches(const client::TopicName& input, const client::TopicName& topic) {
  return pipeline::KnownSink{.streams = {input}}.reads(topic);
}

// Whether the names differ only in case, or by one slip within a word.
bool is_misspelling_of(const std::string& typed, const std::string& meant) {
  const auto is_letter = [](unsigned char c) { return std::isalpha(c) != 0; };
  const auto digits_of = [](std::string name) {
    std::erase_if(name, [](unsigned char c) { return std::isdigit(c) == 0; });
    return name;
  };
  const std::size_t distance = edit_distance(typed, meant);
  if (distance != 1 || digits_of(typed) != digits_of(meant)) return distance == 0 && typed != meant;
  const auto slip = std::ranges::mismatch(typed, meant).in2;
  const auto word = std::find_if_not(std::make_reverse_iterator(slip), meant.rend(), is_letter).base();
  return std::find_if_not(slip, meant.end(), is_letter) - word >= kMisspeltWordLettersMin;
}

bool shares_stream(const SourceEnd& source, const client::TopicName& input) {
  return std::ranges::count(source.streams, input.stream, &client::TopicName::stream) > 0;
}

bool writes_unrouted(const SourceEnd& source, const client::TopicName& input) {
  return !source.only_routes && std::ranges::any_of(source.streams, [&](const auto& own) { return input_matches(input, own); });
}

bool may_route_to(const SourceEnd& source, const client::TopicName& input) {
  if (source.routes.empty()) return false;
  // The copy of a Kafka topic with a dot in its name is in another stream.
  if (input.stream == config::kRegexStream || shares_stream(source, {std::string(client::kKafkaStream), ""})) return true;
  if (!shares_stream(source, input)) return false;
  if (!is_input_pattern(input)) return source.routes == "*" || input_matches({input.stream, source.routes}, input);
  const std::size_t literal = std::min(input.topic.find_first_of("*?"), source.routes.find_first_of("*?"));
  return input.topic.substr(0, literal) == source.routes.substr(0, literal);
}

class MismatchSearch {
 public:
  MismatchSearch(const JobEnds& ends, const TopicUse& use) : ends_(ends), use_(use) {}

  // Whether the input has had records, or is certain to get them.
  [[nodiscard]] bool is_fed(const client::TopicName& input) const {
    return input.stream == pipeline::kDeadLetterStream || has_records(input) ||
           std::ranges::any_of(ends_.sources, [&](const SourceEnd& source) { return writes_unrouted(source, input); });
  }

  [[nodiscard]] std::optional<TopicMismatch> examine(const pipeline::KnownSink& sink) const {
    if (!sink.enabled || use_.paused.contains(sink.key)) return std::nullopt;
    // The strongest evidence comes first, so that the message names the right source.
    for (const auto test :
         {&MismatchSearch::misspelt_topic, &MismatchSearch::state_topic, &MismatchSearch::misspelt_table, &MismatchSearch::unread_source}) {
      for (const client::TopicName& input : sink.streams) {
        if (is_fed(input)) continue;
        for (const SourceEnd& source : ends_.sources) {
          if (!source.enabled || use_.paused.contains(source.key)) continue;
          if (const auto meant = (this->*test)(source, sink, input)) return explain_mismatch(source, sink, input, *meant);
        }
      }
    }
    return std::nullopt;
  }

 private:
  // The topic or pattern that the sink should read, if a test finds a mismatch.
  using Meant = std::optional<client::TopicName>;

  [[nodiscard]] Meant misspelt_topic(const SourceEnd& source, const pipeline::KnownSink& sink, const client::TopicName& input) const {
    // Beside a source that is read, a similar name may be a client's topic, as with `http` and `https`.
    if (source.only_routes || is_input_pattern(input) || is_routed_to(input) || is_read(source)) return std::nullopt;
    for (const client::TopicName& own : source.streams) {
      if (!sink.reads(own) && is_misspelling_of(client::to_string(input), client::to_string(own))) return own;
    }
    return std::nullopt;
  }

  // A table may have the name of the state topic. Then only the routed records are evidence.
  [[nodiscard]] Meant state_topic(const SourceEnd& source, const pipeline::KnownSink& sink, const client::TopicName& input) const {
    if (!source.only_routes || std::ranges::count(source.streams, input) == 0 || has_other_input(sink, input)) return std::nullopt;
    return !is_routed_to(input) || !unread_tables(source).empty() ? Meant(output_of(source)) : std::nullopt;
  }

  // Any other name may be that of a table without rows.
  [[nodiscard]] Meant misspelt_table(const SourceEnd& source, const pipeline::KnownSink& /*sink*/, const client::TopicName& input) const {
    if (is_input_pattern(input)) return std::nullopt;
    for (const client::TopicName& table : unread_tables(source)) {
      const bool lacks_prefix = table.stream == input.stream && table.topic.ends_with("." + input.topic);
      if (lacks_prefix || is_misspelling_of(client::to_string(input), client::to_string(table))) return table;
    }
    return std::nullopt;
  }

  // Unrelated names are weak evidence, because a client may read the one topic and write the other.
  [[nodiscard]] Meant unread_source(const SourceEnd& source, const pipeline::KnownSink& sink, const client::TopicName& input) const {
    if (ends_.expects_others || is_routed_to(input) || has_other_input(sink, input) || is_read(source)) return std::nullopt;
    if (ends_.is_one_off) return output_of(source);
    const auto may_feed = [&](const SourceEnd& other) {
      return other.may_route && (shares_stream(other, input) || input.stream == config::kRegexStream) &&
             !has_records(other.streams.front());
    };
    if (std::ranges::any_of(ends_.sources, may_feed)) return std::nullopt;
    const bool has_working_pair = std::ranges::any_of(ends_.sources, [&](const SourceEnd& other) { return is_read(other); });
    return shares_stream(source, input) || !has_working_pair ? Meant(output_of(source)) : std::nullopt;
  }

  [[nodiscard]] bool has_records(const client::TopicName& input) const {
    if (!is_input_pattern(input)) return use_.written.contains(input);
    return std::ranges::any_of(use_.written, [&](const client::TopicName& topic) { return input_matches(input, topic); });
  }

  [[nodiscard]] bool is_routed_to(const client::TopicName& input) const {
    return std::ranges::any_of(ends_.sources, [&](const SourceEnd& source) { return may_route_to(source, input); });
  }

  [[nodiscard]] bool has_other_input(const pipeline::KnownSink& sink, const client::TopicName& input) const {
    return std::ranges::any_of(sink.streams, [&](const auto& other) { return other != input && (is_fed(other) || is_routed_to(other)); });
  }

  // A disabled or paused sink also counts.
  [[nodiscard]] bool is_read(const SourceEnd& source) const {
    const auto is_output = [&](const client::TopicName& input) {
      return writes_unrouted(source, input) || may_route_to(source, input) ||
             (source.may_route && shares_stream(source, input) && has_records(input));
    };
    return std::ranges::any_of(ends_.sinks, [&](const pipeline::KnownSink& sink) { return std::ranges::any_of(sink.streams, is_output); });
  }

  // The source's routed topics that have records, unless a sink reads one of them.
  [[nodiscard]] std::vector<client::TopicName> unread_tables(const SourceEnd& source) const {
    std::vector<client::TopicName> tables;
    for (const client::TopicName& topic : use_.written) {
      if (topic.stream == pipeline::kDeadLetterStream || !may_route_to(source, topic)) continue;
      if (std::ranges::any_of(ends_.sinks, [&](const pipeline::KnownSink& sink) { return sink.reads(topic); })) return {};
      tables.push_back(topic);
    }
    return tables;
  }

  static client::TopicName output_of(const SourceEnd& source) {
    return source.routes.empty() ? source.streams.front() : client::TopicName{source.streams.front().stream, source.routes};
  }

  static TopicMismatch explain_mismatch(const SourceEnd& source, const pipeline::KnownSink& sink, const client::TopicName& input,
                                        const client::TopicName& meant) {
    const bool is_glob = is_input_pattern(meant);
    const bool is_state = std::ranges::count(source.streams, input) > 0;
    const std::string read = input.stream == config::kRegexStream ? input.topic : client::to_string(input);
    const std::string stream = meant.stream == input.stream ? "" : fmt::format("`stream = \"{}\"` and ", meant.stream);
    const char* const key = is_glob ? "topic_pattern" : "topic";
    const std::string replaced =
        is_glob == is_input_pattern(input) ? "" : fmt::format(" instead of {}", is_glob ? "`topic`" : "the pattern");
    return {.sink = sink.key,
            .input = input,
            .text = fmt::format("the sink `{}` reads {}, which {}, but the source `{}` {} {}", sink.key, read,
                                is_state ? "only holds a source's state" : "nothing writes", source.key,
                                is_glob ? "routes its records to" : "writes", client::to_string(meant)),
            .hint = fmt::format("Did you mean {}`{} = \"{}\"`{}? Correct the sink's `streams`, or let a job file derive the topics.",
                                stream, key, meant.topic, replaced)};
  }

  const JobEnds& ends_;
  const TopicUse& use_;
};

}  // namespace

bool may_have_mismatch(const JobEnds& ends, const TopicUse& use) {
  const MismatchSearch search(ends, use);
  const auto is_settled = [&](const client::TopicName& input) {
    const auto routes_there = [&](const SourceEnd& source) { return may_route_to(source, input); };
    return search.is_fed(input) || (is_input_pattern(input) && std::ranges::any_of(ends.sources, routes_there));
  };
  return std::ranges::any_of(ends.sources, &SourceEnd::enabled) && std::ranges::any_of(ends.sinks, [&](const pipeline::KnownSink& sink) {
           return sink.enabled && !std::ranges::all_of(sink.streams, is_settled);
         });
}

std::vector<TopicMismatch> find_mismatches(const JobEnds& ends, const TopicUse& use) {
  const MismatchSearch search(ends, use);
  std::vector<TopicMismatch> found;
  for (const pipeline::KnownSink& sink : ends.sinks) {
    if (auto mismatch = search.examine(sink)) found.push_back(*std::move(mismatch));
  }
  return found;
}

}  // namespace sluice::app

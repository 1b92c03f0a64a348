// SPDX-License-Identifier: Apache-2.0
// These tests write JSON with backticks for double quotes.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <random>
#include <stdexcept>

#include "runtime/transform/chain.hpp"

namespace sluice::transform::test {

// From SLUICE_TEST_SEED, or else random.
inline std::uint64_t test_seed() {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::stoull(given) : std::random_device()();
  std::cout << "SLUICE_TEST_SEED=" << seed << '\n';
  return seed;
}

inline std::string json(std::string text) {
  std::ranges::replace(text, '`', '"');
  return text;
}

inline Configured<std::unique_ptr<Chain>> try_chain(const std::string& steps, const std::string& formats = "") {
  return Chain::create(json("{" + formats + "`transforms`:[" + steps + "]}"), {.jq_worker = SLUICE_JQ_WORKER});
}

inline std::unique_ptr<Chain> chain_of(const std::string& steps, const std::string& formats = "") {
  auto chain = try_chain(steps, formats);
  if (!chain) throw std::invalid_argument(chain.error().pointer + ": " + chain.error().message);
  return std::move(*chain);
}

inline std::string show(const Transformed& result) {
  std::string text = result.failure ? "FAILED " + result.failure->step + ": " + result.failure->error.message() : "";
  for (const auto& [record, topic] : result.outputs) {
    if (!text.empty()) text += " | ";
    text += record.payload ? as_text(*record.payload) : "TOMBSTONE";
    if (record.key) text.append(" key=").append(as_text(*record.key));
    for (const HeaderView header : record.headers) text.append(" ").append(header.name).append(":").append(as_text(header.value));
    if (record.origin_timestamp.value() != 0) text += " time=" + std::to_string(record.origin_timestamp.value());
    if (topic != "in") text.append(" topic=").append(topic);
  }
  std::ranges::replace(text, '"', '`');
  return text;
}

inline std::vector<std::string> run_batch(Chain& chain, std::vector<std::string> payloads) {
  std::vector<RecordView> records(payloads.size());
  for (std::size_t i = 0; i < payloads.size(); ++i) {
    payloads[i] = json(payloads[i]);
    if (payloads[i] != "TOMBSTONE") records[i].payload = as_bytes(payloads[i]);
  }
  std::vector<std::string> shown;
  chain.run(records, {.topic = "in"}, [&](std::size_t index, const Transformed& result) {
    EXPECT_EQ(index, shown.size());
    shown.push_back(show(result));
  });
  return shown;
}

struct Metadata {
  std::optional<std::string> key{};
  std::vector<std::pair<std::string, std::string>> headers{};
};

inline std::string run_one(const std::string& steps, const std::string& payload, const Metadata& metadata,
                           const std::string& formats = "") {
  const std::string text = json(payload);
  const std::string key = json(metadata.key.value_or(""));
  Headers headers;
  for (const auto& [name, value] : metadata.headers) EXPECT_TRUE(headers.add(name, as_bytes(json(value))).has_value());
  RecordView record;
  record.headers = headers.view();
  if (metadata.key) record.key = as_bytes(key);
  if (payload != "TOMBSTONE") record.payload = as_bytes(text);
  std::string shown;
  chain_of(steps, formats)->run({&record, 1}, {.topic = "in"}, [&](std::size_t, const Transformed& result) { shown = show(result); });
  return shown;
}

struct Example {
  std::string_view input;
  std::string_view expected;  // "!text" means a failure whose message contains the text
};

// Runs the examples as one batch.
inline void check(const std::string& steps, std::initializer_list<Example> examples, const std::string& formats = "") {
  SCOPED_TRACE(steps);
  std::vector<std::string> inputs;
  for (const Example& example : examples) inputs.emplace_back(example.input);
  const auto shown = run_batch(*chain_of(steps, formats), inputs);
  std::size_t index = 0;
  for (const Example& example : examples) {
    const std::string& actual = shown.at(index++);
    if (!example.expected.starts_with('!') || !actual.starts_with("FAILED") || !actual.contains(example.expected.substr(1))) {
      EXPECT_EQ(actual.substr(0, 1000), example.expected);
    }
  }
}

inline void check_rejected(const std::string& step, const std::string& pointer, const std::string& message) {
  const auto chain = try_chain(step);
  ASSERT_FALSE(chain.has_value()) << step;
  EXPECT_EQ(chain.error().pointer, "/transforms/0" + pointer) << step;
  EXPECT_TRUE(chain.error().message.contains(json(message))) << chain.error().message;
}

inline std::string jq(const std::string& program, const std::string& options = "`timeout`:`1m`") {
  std::string escaped;
  for (const char c : program) escaped += c == '\n' ? "\\n" : std::string(c == '`' || c == '\\' ? "\\" : "") + c;
  return "{`type`:`jq`,`program`:`" + escaped + "`," + options + "}";
}

}  // namespace sluice::transform::test

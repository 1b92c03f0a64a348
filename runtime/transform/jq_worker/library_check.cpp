// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/jq_worker/library_check.hpp"

#include <fmt/format.h>

#include <array>

#include "runtime/transform/jq_worker/interpreter.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::jq_worker {
namespace {

struct Sample {
  std::string_view program;
  std::string_view output;  // or kRounds, or kReads
};

constexpr std::string_view kRounds = "an error about rounding";
constexpr std::string_view kReads = "an error about an unchanged column";
constexpr std::string_view kSampleRecord = R"({"a":1,"id":9007199254740993,"price":1.10,"t":"__debezium_unavailable_value"})";
constexpr auto kSamples = std::to_array<Sample>({
    {"[7, 2.50, 1e2, 6 * 7]", "[7,2.5,100,42]"},
    {"[.a + 1, .a - 0.5, .a * 3, .a / 4, 7 % (.a + 3), -.a]", "[2,0.5,3,0.25,3,-1]"},
    {"[.a > 5, .a < 5, .a == 1, 2 == 2.0]", "[false,true,true,true]"},
    {"[3, .a, 2] | sort | .[1:]", "[2,3]"},
    {"[.price, 2.50] | tojson", R"("[1.1,2.5]")"},
    {R"([.id, .price, ("9007199254740993", "007" | tonumber)])", "[9007199254740993,1.10,9007199254740993,7]"},
    {R"(.a | ltrimstr("x"))", "1"},  // an error in jq 1.8, which changes many builtins
    {".id % 10", kRounds},
    {".id == 1", kRounds},
    {".id > 1", kRounds},
    {".id | tostring", kRounds},
    {R"(.t | contains("x"))", kReads},
    {R"([.t] == ["x"])", kReads},
    {"[.t[]?]", kReads},
});

Error unsupported(std::string_view finding) {
  return {Errc::kInternal, fmt::format("this build of libjq is not supported: {}; install libjq1 1.6 or 1.7 from Debian, "
                                       "or use Sluice's archive, which contains libjq",
                                       finding)};
}

}  // namespace

Result<void> check_library() {
  // One program holds all samples, because compiling is slow in libjq 1.6.
  std::string program = ".[0] as $sample | .[1] | empty";
  for (std::size_t i = 0; i < kSamples.size(); ++i) program += fmt::format(R"(, (select($sample == "{}") | {}))", i, kSamples[i].program);
  Interpreter interpreter;
  if (const auto compiled = interpreter.compile(program, false); !compiled) return fail(unsupported(compiled.error().message()));
  for (std::size_t i = 0; i < kSamples.size(); ++i) {
    const std::string record = fmt::format(R"(["{}",{}])", i, kSampleRecord);
    std::string_view request = record;
    std::string output;
    if (const auto ran = interpreter.run(request, output); !ran) output = check_exact() ? ran.error().message() : std::string(kRounds);
    if (output.ends_with(transform::kUnchangedHint)) output = kReads;
    if (output.ends_with('\n')) output.pop_back();
    if (output != kSamples[i].output)
      return fail(unsupported(fmt::format("`{}` gave {} instead of {}", kSamples[i].program, output, kSamples[i].output)));
  }
  return {};
}

}  // namespace sluice::jq_worker

// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/bench/transform_bench.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <cstdio>
#include <fstream>

#include "runtime/transform/chain.hpp"

namespace sluice::bench {
namespace {

class TransformWorkload {
 public:
  explicit TransformWorkload(std::size_t records)
      : batches_(std::max<std::size_t>(1, (records + kRecordsPerBatch - 1) / kRecordsPerBatch)) {
    for (std::size_t i = 0; i < kRecordsPerBatch; ++i) {
      documents_.push_back(fmt::format(R"({{"id":{0},"level":"{1}","message":"request {0} was served from the cache","ms":{2}.25,)"
                                       R"("user":{{"name":"user{2}","email":"user{2}@example.com"}},"tags":["web","eu"],"ok":true}})",
                                       1'000'000 + i, i % 10 == 0 ? "debug" : "info", i % 97));
    }
    for (const std::string& document : documents_) records_.emplace_back().payload = as_bytes(document);
  }

  [[nodiscard]] Result<TransformFigures> measure() const {
    TransformFigures figures{.bare_per_s = bare_rate(), .jq_command_per_s = jq_command_rate()};
    auto start = Timer::now();
    SLUICE_TRY(const auto jq,
               compile(fmt::format(R"({{"type":"jq","program":{}}})", boost::json::serialize(boost::json::value(kJqProgram)))));
    SLUICE_CHECK(feed(*jq, batches_));
    figures.jq_per_s = rate_since(start);

    start = Timer::now();
    SLUICE_TRY(const auto fields,
               compile(R"({"type":"add_fields","fields":{"env":"prod"}},{"type":"rename_fields","fields":{"ms":"took"}},)"
                       R"({"type":"delete_fields","fields":["user.email"]})"));
    SLUICE_CHECK(feed(*fields, batches_));
    figures.fields_per_s = rate_since(start);
    figures.rss_bytes = resident_bytes();
    SLUICE_CHECK(feed(*fields, 9 * batches_));
    figures.rss_tenfold_bytes = resident_bytes();
    return figures;
  }

 private:
  using Timer = std::chrono::steady_clock;
  static constexpr std::size_t kRecordsPerBatch = 1000;
  static constexpr const char* kJqProgram = R"(select(.level != "debug") | {id, message})";

  static std::uint64_t resident_bytes() {
    std::uint64_t mapped = 0;
    std::uint64_t resident = 0;
    std::ifstream("/proc/self/statm") >> mapped >> resident;
    return resident * getpagesize();
  }

  static Result<std::unique_ptr<transform::Chain>> compile(std::string_view steps) {
    auto chain = transform::Chain::create(fmt::format(R"({{"transforms":[{}]}})", steps));
    if (!chain) return fail(sluice::Errc::kInvalidArgument, chain.error().message);
    return std::move(*chain);
  }

  [[nodiscard]] double rate_since(Timer::time_point start) const {
    return static_cast<double>(batches_ * kRecordsPerBatch) / std::chrono::duration<double>(Timer::now() - start).count();
  }

  [[nodiscard]] Result<void> feed(transform::Chain& chain, std::size_t batches) const {
    Result<void> outcome;
    for (std::size_t i = 0; i < batches && outcome; ++i) {
      chain.run(records_, {}, [&outcome](std::size_t, const transform::Transformed& result) {
        if (result.failure) outcome = fail(result.failure->error);
      });
    }
    return outcome;
  }

  [[nodiscard]] double bare_rate() const {
    std::array<unsigned char, 4096> buffer{};
    std::string text;
    const auto start = Timer::now();
    for (std::size_t i = 0; i < batches_; ++i) {
      for (const std::string& document : documents_) {
        boost::json::monotonic_resource memory(buffer.data(), buffer.size());
        text = boost::json::serialize(boost::json::parse(document, &memory));
      }
    }
    return rate_since(start);
  }

  [[nodiscard]] std::optional<double> jq_command_rate() const {
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> input(std::tmpfile(), std::fclose);
    if (!input) return std::nullopt;
    const std::string lines = fmt::format("{}\n", fmt::join(documents_, "\n"));
    for (std::size_t i = 0; i < batches_; ++i) {
      if (std::fputs(lines.c_str(), input.get()) < 0) return std::nullopt;
    }
    if (std::fflush(input.get()) != 0 || lseek(fileno(input.get()), 0, SEEK_SET) != 0) return std::nullopt;
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, fileno(input.get()), STDIN_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    std::array<std::string, 3> words{"jq", "-c", kJqProgram};
    const std::array<char*, 4> arguments{words[0].data(), words[1].data(), words[2].data(), nullptr};
    pid_t child = 0;
    int status = 0;
    const auto start = Timer::now();
    const int error = posix_spawnp(&child, "jq", &actions, nullptr, arguments.data(), environ);
    posix_spawn_file_actions_destroy(&actions);
    if (error != 0 || waitpid(child, &status, 0) != child || status != 0) return std::nullopt;
    return rate_since(start);
  }

  std::size_t batches_;
  std::vector<std::string> documents_;
  std::vector<RecordView> records_;
};

}  // namespace

Result<TransformFigures> measure_transforms(std::size_t records) {
  return TransformWorkload(records).measure();
}

}  // namespace sluice::bench

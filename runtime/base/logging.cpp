// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/logging.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <set>

#include <spdlog/logger.h>
#include <spdlog/sinks/stdout_sinks.h>

#include "core/base/clock.hpp"
#include "runtime/base/log_access.hpp"
#include "runtime/base/recent_log.hpp"
#include "runtime/base/repeat_filter.hpp"
#include "runtime/base/secret_masker.hpp"
#include "runtime/base/stderr_queue.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::logging {
namespace {

constexpr std::chrono::seconds kRepeatWindow{30};
constexpr std::chrono::seconds kStderrFlushWait{1};
constexpr std::size_t kMessageBytesMax = 16 * 1024;
constexpr std::size_t kUnusedSecretsMax = 256;
constexpr std::array<std::string_view, 5> kLevelNames{"trace", "debug", "info", "warn", "error"};

std::string json_string(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out + '"';
}

// What a line is apart from its time; also what makes two lines equal.
std::string line_body(Format format, Level level, std::string_view connector, std::string_view message) {
  if (format == Format::kJson) {
    std::string out = fmt::format(R"("level":"{}",)", to_string(level));
    if (!connector.empty()) out += fmt::format(R"("connector":{},)", json_string(connector));
    return out + fmt::format(R"("message":{})", json_string(message));
  }
  if (connector.empty()) return fmt::format("{:<5} {}", to_string(level), message);
  return fmt::format("{:<5} [{}] {}", to_string(level), connector, message);
}

class LogWriter {
 public:
  void start(Level level, Format format) {
    const std::lock_guard lock(mutex_);
    write_held_back(repeats_.drain());
    level_.store(level, std::memory_order_relaxed);
    format_ = format;
    is_daemon_ = true;
  }
  void add_secrets(const std::vector<std::string>& secrets) {
    const std::lock_guard lock(mutex_);
    lasting_secrets_.insert(secrets.begin(), secrets.end());
    for (const std::string& secret : secrets) secrets_.add(secret);
  }
  void add_connector_secrets(const std::vector<std::string>& secrets) {
    const std::lock_guard lock(mutex_);
    for (const std::string& secret : secrets) {
      std::erase(connector_secrets_, secret);
      connector_secrets_.push_back(secret);
      secrets_.add(secret);
    }
  }
  void retain_connector_secrets(const std::set<std::string>& in_use) {
    const std::lock_guard lock(mutex_);
    std::erase_if(connector_secrets_, [&](const std::string& secret) { return in_use.contains(secret); });
    if (connector_secrets_.size() > kUnusedSecretsMax) {
      connector_secrets_.erase(connector_secrets_.begin(), connector_secrets_.end() - kUnusedSecretsMax);
      secrets_ = SecretMasker(connector_secrets_);
      for (const std::string& secret : lasting_secrets_) secrets_.add(secret);
    }
    connector_secrets_.insert(connector_secrets_.end(), in_use.begin(), in_use.end());
    for (const std::string& secret : in_use) secrets_.add(secret);
  }
  void divert(Receiver receiver) {
    const std::lock_guard lock(mutex_);
    receiver_ = std::move(receiver);
  }
  std::string mask(std::string_view text) {
    const std::lock_guard lock(mutex_);
    return secrets_.mask_data(text);
  }
  void flush() {
    const std::lock_guard lock(mutex_);
    write_held_back(repeats_.drain());
    spdlog_.flush();
    stderr_.flush(kStderrFlushWait);
    report_dropped();
  }
  void print(std::string_view text) { stderr_.write(text); }
  [[nodiscard]] bool enabled(Level level) const { return level >= level_.load(std::memory_order_relaxed); }

  void write(Level level, std::string_view connector, std::string_view message, bool masks = true) {
    const std::lock_guard lock(mutex_);
    const auto now = system_clock().monotonic();
    const std::string_view head = message.substr(0, 4 * kMessageBytesMax);  // masking shortens it
    std::string text = clean_text(masks ? secrets_.mask_message(head, head.size() < message.size()) : head, kMessageBytesMax);
    const std::string body = line_body(format_, level, connector, text);
    write_held_back(repeats_.expired(now));
    if (level >= Level::kWarn && !repeats_.admit(body, now)) return;
    if (receiver_) receiver_(level, connector, text);
    write_line(body, 0);
    if (connector.empty()) return;
    const std::size_t slash = connector.find('/');  // workers log as "key/index"
    if (slash != std::string_view::npos) text = fmt::format("worker {}: {}", connector.substr(slash + 1), text);
    recent_.add(std::string(connector.substr(0, slash)), system_clock().wall(), level, std::move(text));
  }

  void write_unmasked(std::string_view message) {
    const std::lock_guard lock(mutex_);
    write_held_back(repeats_.expired(system_clock().monotonic()));
    write_line(line_body(format_, Level::kInfo, {}, clean_text(message, kMessageBytesMax)), 0);
  }

  std::vector<RecentLine> recent(const std::string& connector, std::optional<std::uint64_t> after, std::size_t limit) {
    const std::lock_guard lock(mutex_);
    return recent_.read(connector, after, limit);
  }
  void forget_recent(const std::string& connector) {
    const std::lock_guard lock(mutex_);
    recent_.forget(connector);
  }

 private:
  void write_held_back(const std::vector<RepeatFilter::Summary>& summaries) {
    for (const auto& summary : summaries) write_line(summary.line, summary.count);
  }
  void write_line(std::string_view body, std::uint64_t repeated) {
    if (receiver_) return;
    const std::string line = whole_line(body, repeated);
    if (!is_daemon_) return spdlog_.log(spdlog::level::critical, spdlog::string_view_t(line.data(), line.size()));
    report_dropped();
    if (!stderr_.write(line + '\n')) ++dropped_;
  }
  void report_dropped() {
    if (dropped_ == 0) return;
    const std::string message = fmt::format("{} log lines were dropped because nothing read standard error", dropped_);
    if (stderr_.write(whole_line(line_body(format_, Level::kWarn, {}, message), 0) + '\n')) dropped_ = 0;
  }
  [[nodiscard]] std::string whole_line(std::string_view body, std::uint64_t repeated) const {
    const std::string time = format_rfc3339(system_clock().wall());
    const bool json = format_ == Format::kJson;
    std::string line = json ? fmt::format(R"({{"time":"{}",{})", time, body) : fmt::format("{} {}", time, body);
    if (repeated > 0) line += json ? fmt::format(R"(,"repeated":{})", repeated) : fmt::format(" (repeated {} times more)", repeated);
    if (json) line += '}';
    return line;
  }

  static spdlog::logger make_logger() {
    spdlog::logger logger("sluice", std::make_shared<spdlog::sinks::stderr_sink_st>());
    logger.set_pattern("%v");
    logger.flush_on(spdlog::level::trace);
    return logger;
  }

  std::mutex mutex_;
  std::atomic<Level> level_{Level::kInfo};
  Format format_ = Format::kText;
  Receiver receiver_;
  std::set<std::string> lasting_secrets_;
  std::vector<std::string> connector_secrets_;  // the most recently used comes last
  SecretMasker secrets_;                        // of both
  RecentLog recent_;
  RepeatFilter repeats_{kRepeatWindow};
  // A command waits for the reader of its standard error. The daemon must not, because every thread logs under mutex_.
  bool is_daemon_ = false;
  spdlog::logger spdlog_ = make_logger();
  StderrQueue stderr_;
  std::uint64_t dropped_ = 0;
};

// Never destroyed: an abandoned plugin thread may log until the very end of the process.
LogWriter& log_writer() {
  static LogWriter* const writer = new LogWriter;
  return *writer;
}

}  // namespace

std::string_view to_string(Level level) {
  return kLevelNames[static_cast<std::size_t>(level)];
}

std::optional<Level> parse_level(std::string_view text) {
  const auto found = std::ranges::find(kLevelNames, text);
  if (found == kLevelNames.end()) return std::nullopt;
  return static_cast<Level>(found - kLevelNames.begin());
}

void start(Level level, Format format) {
  log_writer().start(level, format);
}
void add_secrets(const std::vector<std::string>& secrets) {
  log_writer().add_secrets(secrets);
}
void add_connector_secrets(const std::vector<std::string>& secrets) {
  log_writer().add_connector_secrets(secrets);
}
void retain_connector_secrets(const std::set<std::string>& in_use) {
  log_writer().retain_connector_secrets(in_use);
}
void flush() {
  log_writer().flush();
}
bool enabled(Level level) {
  return log_writer().enabled(level);
}

std::vector<RecentLine> recent_lines(const std::string& connector, std::optional<std::uint64_t> after, std::size_t limit) {
  return log_writer().recent(connector, after, limit);
}

void forget_recent_lines(const std::string& connector) {
  log_writer().forget_recent(connector);
}

void write_public(Level level, std::string_view message) {
  if (log_writer().enabled(level)) log_writer().write(level, {}, message, /*masks=*/false);
}

void write_at_any_level(std::string_view message) {
  log_writer().write_unmasked(message);
}

void print_to_stderr(std::string_view text) {
  log_writer().print(text);
}

void divert(Receiver receiver) {
  log_writer().divert(std::move(receiver));
}

std::string mask_known_secrets(std::string_view text) {
  return log_writer().mask(text);
}

void Logger::write(Level level, std::string_view message) const {
  if (enabled(level)) log_writer().write(level, connector_, message);
}

}  // namespace sluice::logging

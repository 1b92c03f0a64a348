// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/text_input.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <memory>

#include <fmt/format.h>

#include "runtime/api/http/server.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kInputChunkBytes = 64U << 10;
constexpr std::chrono::milliseconds kInputLinger{100};

// Waits until the input is readable; returns false if `deadline` comes first.
bool readable_by(int descriptor, std::chrono::steady_clock::time_point deadline) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now()).count();
  pollfd wanted{.fd = descriptor, .events = POLLIN, .revents = 0};
  return ::poll(&wanted, 1, left > 0 ? static_cast<int>(left) : 0) > 0;
}

// Passes each chunk to `on_chunk`, and an empty one at the end.
Result<void> read_chunks(const std::string& file, const std::function<Result<void>(std::string_view)>& on_chunk,
                         const std::function<Result<void>()>& flush) {
  const auto close_file = [](std::FILE* stream) { std::fclose(stream); };
  const std::unique_ptr<std::FILE, decltype(close_file)> opened(file == "-" ? nullptr : std::fopen(file.c_str(), "re"), close_file);
  if (file != "-" && !opened) return fail(errno_error(errno, "cannot read " + file));
  const int descriptor = opened ? ::fileno(opened.get()) : STDIN_FILENO;
  std::string chunk(kInputChunkBytes, '\0');
  auto flush_at = std::chrono::steady_clock::now() + kInputLinger;
  while (true) {
    if (flush && !readable_by(descriptor, flush_at)) {
      SLUICE_CHECK(flush());
      flush_at = std::chrono::steady_clock::now() + kInputLinger;
      continue;
    }
    const ssize_t count = ::read(descriptor, chunk.data(), chunk.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return fail(errno_error(errno, "cannot read " + (opened ? file : "standard input")));
    SLUICE_CHECK(on_chunk(std::string_view(chunk).substr(0, static_cast<std::size_t>(count))));
    if (count == 0) return {};
  }
}

std::unexpected<Error> unreadable_text(const std::string& file, const TextError& error) {
  return fail(error.cause() == TextError::Cause::kLineTooLong ? Errc::kLimit : Errc::kInvalidArgument,
              fmt::format("cannot read {}: {}", file == "-" ? "standard input" : file, error.what()));
}

}  // namespace

Result<void> read_lines(const std::string& file, LineOptions options, const std::function<Result<void>(std::string_view)>& on_line,
                        const std::function<Result<void>()>& flush) {
  try {
    LineDecoder decoder(std::move(options));
    const auto decode = [&](std::string_view chunk) -> Result<void> {
      decoder.feed(chunk);
      if (chunk.empty()) decoder.finish();
      while (const auto line = decoder.next()) SLUICE_CHECK(on_line(line->text));
      return {};
    };
    return read_chunks(file, decode, flush);
  } catch (const TextError& error) {
    return unreadable_text(file, error);
  }
}

Result<std::string> read_document(const std::string& file) {
  std::string bytes;
  const auto collect = [&](std::string_view chunk) -> Result<void> {
    bytes += chunk;
    if (bytes.size() > http::kBodyBytesMax)
      return fail(Errc::kLimit, fmt::format("the input exceeds the limit of {} bytes", http::kBodyBytesMax));
    return {};
  };
  SLUICE_CHECK(read_chunks(file, collect, {}));
  try {
    return decode_text(bytes);
  } catch (const TextError& error) {
    return unreadable_text(file, error);
  }
}

}  // namespace sluice::app

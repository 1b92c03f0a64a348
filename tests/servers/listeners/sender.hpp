// SPDX-License-Identifier: Apache-2.0
// What the GoogleTest programs of the listeners share.
#pragma once

#include <arpa/inet.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <thread>

#include <sluice/listener/session.hpp>
#include <sluice/testing/conformance.hpp>

#include "../support.hpp"

namespace sluice::listeners {

// Returns the open socket.
inline int send_to(std::uint16_t port, const std::string& bytes) {
  const sockaddr_in to{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  EXPECT_EQ(::connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
  EXPECT_EQ(::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL), static_cast<ssize_t>(bytes.size()));
  return fd;
}

// Sends all rows to each instance, once. `encode` returns the bytes for them, which must make `frames` frames.
template <typename Source, std::string (*encode)(const std::vector<std::string>& rows), int frames>
class Sender final : public testing::SourceSubjectOf<Source, testing::kNoFailures | testing::kNoHanging | testing::kNoUnreadable> {
 public:
  [[nodiscard]] std::string config() const override { return fmt::format(R"({{"port": {}}})", port_); }
  std::vector<std::string> rows() override {
    std::vector<std::string> out;
    for (int n = 10; n < 30; ++n) out.push_back(fmt::format(R"({{"n":{}}})", n));
    return out;
  }
  void wait_for_rows() override {
    if (this->host().metric("messages_received") > 0.0) return;
    const int fd = send_to(port_, encode(rows()));
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (this->host().metric("messages_received") < frames && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    ::close(fd);
  }

 private:
  std::uint16_t port_ = static_cast<std::uint16_t>(std::stoi(testing::adapter_variable("SLUICE_TEST_PORT")));
};

using SourceCase = testing::ConformanceCase<testing::SourceSubject>;

// A listener has no position to resume from.
template <typename Subject>
std::span<const SourceCase> stateless_cases() {
  static std::vector<SourceCase> cases = testing::cases_for<Subject>(testing::source_cases());
  std::erase_if(cases, [](const auto& one) { return std::string_view(one.name) == "ContinuesAfterItsState"; });
  return cases;
}

// The frames of a stream, which must not depend on the size of the reads.
template <typename Format, typename... Arguments>
Frames frames_of(std::string_view stream, const Arguments&... arguments) {
  Frames first;
  for (std::size_t size = stream.size(); size > 0; --size) {
    Format session(arguments...);
    Frames found;
    for (std::size_t at = 0; at < stream.size(); at += size) session.feed(stream.substr(at, size), found);
    session.finish(/*clean=*/true, found);
    if (size == stream.size()) first = found;
    EXPECT_EQ(found, first) << size;
  }
  return first;
}

}  // namespace sluice::listeners

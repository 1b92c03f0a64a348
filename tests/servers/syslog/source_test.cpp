// SPDX-License-Identifier: Apache-2.0
#include <arpa/inet.h>
#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <thread>

#include <sluice/testing/conformance.hpp>

#include "../support.hpp"
#include "syslog_source.hpp"

namespace sluice::syslog_source {
namespace {

using Subject = testing::SourceSubjectOf<SyslogSource, testing::kNoFailures | testing::kNoHanging | testing::kNoUnreadable>;

// Sends all rows to each instance, once.
class Sender final : public Subject {
 public:
  [[nodiscard]] std::string config() const override { return fmt::format(R"({{"port": {}}})", port_); }
  std::vector<std::string> rows() override {
    std::vector<std::string> out;
    for (int n = 10; n < 30; ++n) out.push_back(fmt::format("<13>row {}", n));
    return out;
  }
  void wait_for_rows() override {
    if (host().metric("messages_received") > 0.0) return;
    const sockaddr_in to{.sin_family = AF_INET, .sin_port = htons(port_), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
    const int fd = ::socket(AF_INET, SOCK_DGRAM, 0);
    for (const std::string& row : rows()) ::sendto(fd, row.data(), row.size(), 0, reinterpret_cast<const sockaddr*>(&to), sizeof to);
    ::close(fd);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (host().metric("messages_received") < 20.0 && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }

 private:
  std::uint16_t port_ = static_cast<std::uint16_t>(std::stoi(testing::adapter_variable("SLUICE_TEST_PORT")));
};

using SourceCase = testing::ConformanceCase<testing::SourceSubject>;

// Syslog has no position to resume from.
std::vector<SourceCase> stateless_cases() {
  auto cases = testing::cases_for<Sender>(testing::source_cases());
  std::erase_if(cases, [](const auto& one) { return std::string_view(one.name) == "ContinuesAfterItsState"; });
  return cases;
}
SLUICE_CONFORMANCE(SyslogConformance, Sender, testing::SourceSubject, std::span<const SourceCase>(stateless_cases()));

TEST(SyslogFramer, MixedFramingsAtEveryReadSize) {
  using namespace std::string_literals;
  const std::string stream = "\xEF\xBB\xBF<0>bom\r\n\n6 <1>a\nb\n<2>nul\0"s + "404 <html>\n<3>0123456789abcdef\n19 <4>0123456789abcdef" +
                             "<5>0123456789abc\r\n9999999999 <6>\n9 <7>cut";
  const std::vector<Message> expected = {{"<0>bom"},
                                         {"<1>a\nb"},
                                         {"<2>nul"},
                                         {"404 <html>"},
                                         {"<3>0123456789abc", true, true},
                                         {"<4>0123456789abc", true, true},
                                         {"<5>0123456789abc"},
                                         {"9999999999 <6>"},
                                         {"<7>cut", true}};
  for (std::size_t size = 1; size <= stream.size(); ++size) {
    Framer framer(16);
    std::vector<Message> found;
    for (std::size_t at = 0; at < stream.size(); at += size) framer.feed(stream.substr(at, size), found);
    framer.finish(true, found);
    ASSERT_EQ(found, expected) << size;
  }
}

TEST(SyslogSource, RefusesTlsBesideUdp) {
  EXPECT_THROW((void)parse_config<Settings>(R"({"port": 1, "tls": {"cert_file": "a"}})"), ConfigError);
}

}  // namespace
}  // namespace sluice::syslog_source

// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/source_driver.hpp>

#include "forward_session.hpp"
#include "forward_source.hpp"
#include "msgpack.hpp"
#include "sender.hpp"

namespace sluice::forward_source {
namespace {

using namespace std::string_literals;

// Two requests of ten entries.
std::string as_requests(const std::vector<std::string>& rows) {
  std::string out;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    out += (i % 10 == 0 ? "\x92\xa1t\x9a"s : ""s) + "\x92\x01\x81\xa1n" + static_cast<char>(i + 10);
  }
  return out;
}

using Sender = listeners::Sender<ForwardSource, as_requests, 2>;
SLUICE_CONFORMANCE(ForwardConformance, Sender, testing::SourceSubject, listeners::stateless_cases<Sender>());

TEST(ForwardSession, ReadsEveryModeAtEveryReadSize) {
  const std::string entry = "\x92\x01\x80";
  const std::string chunk = "\x81\xa5"s + "chunk\xa1x";
  const std::string ack = "\x81\xa3"s + "ack\xa1x";
  const std::string stream = "\x93\xa1t\x01\x80\xc0"s + "\x94\xa1t\x92\x01\x80\x80" + chunk + "\x92\xa1t\x92" + entry + entry +
                             "\x93\xa1u\xc4\x03" + entry + chunk + "\x93\xa1t\x90" + chunk;
  const listeners::Frames expected{
      {entry, "", "t"}, {"\x92\x92\x01\x80\x80", ack, "t"}, {entry + entry, "", "t"}, {entry, ack, "u"}, {"", ack, "t"}};
  EXPECT_EQ(listeners::frames_of<ForwardSession>(stream, std::size_t{100}), expected);
}

TEST(ForwardSession, RefusesWhatIsNotTheProtocol) {
  for (const std::string& stream : {R"(["t",1,{}])"s, "\x92\x01\x90"s, "\x92\xa1t\x01"s, "\x93\xa1t\x90\x01"s, "\x92\xa1t\xc1"s,
                                    "\x92\xa1t\xdd\xff\xff\xff\xff" + std::string(100, '\x01')}) {
    listeners::Frames found;
    EXPECT_THROW(ForwardSession(100).feed(stream, found), listeners::ProtocolError) << stream;
    EXPECT_TRUE(found.empty());
  }
}

TEST(ForwardSource, KeepsTheGroupOfEntriesThatAreRepeatedAfterANack) {
  const std::string port = testing::adapter_variable("SLUICE_TEST_PORT");
  testing::SourceOf<ForwardSource> source;
  ASSERT_FALSE(source->open(R"({"port": )" + port + "}", std::nullopt));
  const std::string entry = "\x92\x01\x80";
  const int fd = listeners::send_to(static_cast<std::uint16_t>(std::stoi(port)),
                                    "\x92\xa1t\x95\x92\xff\x81\xa1k\x07" + entry + entry + "\x92\xfe\x80" + entry);
  const auto header_counts = [&](std::uint32_t max_records) {
    std::vector<std::size_t> counts;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (counts.empty() && std::chrono::steady_clock::now() < deadline) {
      const testing::PollReport report = source->poll({.max_records = max_records});
      for (const auto& record : report.records) counts.push_back(record.headers.size());
    }
    return counts;
  };
  EXPECT_EQ(header_counts(1), std::vector<std::size_t>{2});
  EXPECT_FALSE(source->ack());
  EXPECT_EQ(header_counts(9), (std::vector<std::size_t>{2, 1}));
  EXPECT_FALSE(source->nack());
  EXPECT_EQ(header_counts(9), (std::vector<std::size_t>{2, 1}));
  EXPECT_FALSE(source->ack());
  ::close(fd);
}

TEST(ForwardEntry, RefusesDeepNesting) {
  const std::string bytes = "\x92\x01\x81\xa1k" + std::string(100'000, '\x91') + "\x01";
  std::string_view input = bytes;
  EXPECT_THROW(Entry().take(input), ValueError);
}

}  // namespace
}  // namespace sluice::forward_source

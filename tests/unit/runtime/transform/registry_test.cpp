// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <future>

#include "runtime/modules/formats/codecs.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

// A chain whose schema registry is a socket that the test serves.
class RegistryRequest : public ::testing::Test {
 protected:
  void SetUp() override {
    sockaddr_in address{.sin_family = AF_INET, .sin_port = 0, .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
    socklen_t size = sizeof(address);
    ASSERT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&address), size), 0);
    ASSERT_EQ(getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    ASSERT_EQ(listen(listener_, 1), 0);
    url_ = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  }
  void TearDown() override {
    close(connection_);
    close(listener_);
  }

  // Runs one record through the chain, and returns once the registry has received the request.
  std::future<std::string> start(const std::string& formats, const std::string& payload) {
    chain_ = Chain::create(json(formats), {.codecs = format::make_codec_factory(".")}).value();
    auto result = std::async(std::launch::async, [this, payload] { return run_batch(*chain_, {payload}).front(); });
    connection_ = accept(listener_, nullptr, nullptr);
    std::array<char, 4096> request{};
    EXPECT_GT(read(connection_, request.data(), request.size()), 0);
    return result;
  }
  std::future<std::string> start_decoding() {
    return start("{`input_format`:{`type`:`avro`,`timeout`:`1m`,`registry`:`" + url_ + "`}}", std::string("\0\0\0\0\1\2", 6));
  }

  int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  int connection_ = -1;
  std::string url_;
  std::unique_ptr<Chain> chain_;
};

TEST_F(RegistryRequest, CancelEndsTheWaitOfADecoder) {
  auto result = start_decoding();
  chain_->cancel();
  EXPECT_THAT(result.get(), ::testing::EndsWith("schema registry: the request for /schemas/ids/1 failed: cancelled"));
}

TEST_F(RegistryRequest, CancelEndsTheWaitOfAnEncoder) {
  auto result = start("{`output_format`:{`type`:`avro`,`subject`:`s`,`timeout`:`1m`,`registry`:`" + url_ + "`}}", "{}");
  chain_->cancel();
  EXPECT_THAT(result.get(), ::testing::HasSubstr("failed: cancelled"));
}

TEST_F(RegistryRequest, CutHeadersAreNoResponse) {
  auto result = start_decoding();
  constexpr std::string_view kCut = "HTTP/1.1 200 OK\r\nContent-Ty";
  EXPECT_EQ(write(connection_, kCut.data(), kCut.size()), std::ssize(kCut));
  shutdown(connection_, SHUT_WR);
  EXPECT_THAT(result.get(), ::testing::HasSubstr("/schemas/ids/1 failed: "));
}

}  // namespace sluice::transform::test

// SPDX-License-Identifier: Apache-2.0
// Runs the conformance suite against a real Redis. Each test starts its own redis-server on a Unix socket.
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include <sluice/testing/conformance.hpp>
#include <sluice/testing/fault_proxy.hpp>
#include <sluice/testing/settings.hpp>
#include <sluice/testing/temp_folder.hpp>

#include "hiredis_sink.hpp"

namespace {

using namespace sluice::testing;

class RedisServer {
 public:
  RedisServer() {
    const std::string directory = folder_.file(".");
    pid_ = ::fork();
    if (pid_ < 0) throw std::runtime_error("cannot fork redis-server");
    if (pid_ == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      // A listpack keeps a hash in insertion order, which the suite checks.
      ::execlp("redis-server", "redis-server", "--port", "0", "--unixsocket", socket_.c_str(), "--dir", directory.c_str(), "--logfile",
               "log", "--hash-max-listpack-entries", "9999", "--hash-max-listpack-value", "16mb", nullptr);
      ::_exit(1);
    }
    const TestHost host;
    const sluice::RetryPolicy patient{.max_attempts = 600, .base_delay = sluice::Duration(5), .max_delay = sluice::Duration(100)};
    sluice::check_connectivity(sluice::Context(host.table()), patient, [this] {
      if (::waitpid(pid_, nullptr, WNOHANG) != 0) throw sluice::FatalError("test.server", "redis-server exited; is it installed?");
      (void)values();
    });
  }
  ~RedisServer() {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }

  [[nodiscard]] const std::string& socket() const { return socket_; }
  [[nodiscard]] std::vector<std::string> values() const {
    const std::shared_ptr<redisContext> redis(redisConnectUnix(socket_.c_str()), redisFree);
    const std::shared_ptr<redisReply> reply(static_cast<redisReply*>(redisCommand(redis.get(), "HVALS events")), freeReplyObject);
    if (!reply) throw std::runtime_error(redis->errstr);
    std::vector<std::string> found;
    for (const redisReply* value : std::span(reply->element, reply->elements)) found.emplace_back(value->str, value->len);
    return found;
  }

 private:
  TempFolder folder_;
  std::string socket_ = folder_.file("redis.sock");
  pid_t pid_ = 0;
};

struct RedisSubject : WithProxy<SinkSubjectOf<HiredisSink, kNoFailures | kNoRefusals>> {
  RedisSubject() { proxy_.forward_to(server.socket()); }
  std::string config() const override { return config_json({{"port", std::to_string(proxy_.port())}, {"hash", R"("events")"}}); }
  std::vector<std::string> stored() override { return server.values(); }

  RedisServer server;
};

SLUICE_SINK_CONFORMANCE(HiredisConformance, RedisSubject);

}  // namespace

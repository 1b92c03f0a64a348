// SPDX-License-Identifier: Apache-2.0
// The credential providers, against one loopback mock of STS, the container agent and the instance metadata service.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>

#include <sluice/testing/loopback_server.hpp>
#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/aws/credential_process.hpp"
#include "connectors/lib/aws/credential_provider.hpp"
#include "connectors/lib/aws/files.hpp"
#include "connectors/lib/aws/responses.hpp"

namespace sluice::aws {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::ThrowsMessage;

Environment environment_of(Fields variables) {
  return [variables = std::move(variables)](const char* name) { return variables.contains(name) ? variables.at(name) : ""; };
}

struct AwsProvider : ::testing::Test {
  AwsProvider() { std::filesystem::create_directories(directory); }
  ~AwsProvider() override { std::filesystem::remove_all(directory); }

  // No provider of these tests can reach a default address: each endpoint is the mock, and the process's environment is not visible.
  CredentialProvider& provider(const std::string& json = "{}") {
    auto settings = parse_config<Settings>(json);
    settings.region = "eu-west-1";
    settings.sts_url = server.url("/");
    settings.instance_url = server.url("/");
    variables["HOME"] = directory;
    return made.emplace(settings, http, std::stop_token(), Ambient{environment_of(variables), [this] { return now.load(); }});
  }
  [[nodiscard]] std::string write(const std::string& name, const std::string& text) const {
    std::ofstream(directory + '/' + name) << text;
    return directory + '/' + name;
  }
  void use_web_identity() {
    variables = {{"AWS_WEB_IDENTITY_TOKEN_FILE", write("token", "jwt.1\n")}, {"AWS_ROLE_ARN", "arn:aws:iam::1:role/pod"}};
  }
  void use_container() { variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = server.url("/v1/credentials"); }

  testing::HttpReply reply(const testing::HttpSeen& request) {
    if (failing) {
      const std::string echo = request.body + ' ' + request.header("authorization").value_or("");
      std::string text;
      for (const char c : echo) text += c == '&' ? ' ' : c;
      return {.status = 403,
              .body = "<ErrorResponse><Error><Code>AccessDenied</Code><Message>" + text + "</Message></Error></ErrorResponse>"};
    }
    if (request.target == "/latest/api/token") return {.status = request.method == "PUT" ? 200 : 405, .body = "imds-token"};
    if (request.target.starts_with("/latest/") && request.header("x-aws-ec2-metadata-token") != "imds-token") return {.status = 401};
    if (request.target.ends_with("/security-credentials/")) return {.body = "node@role\n"};
    const std::string id = fmt::format("key{}", ++issued);
    const std::string expires = us_to_rfc3339((now + lifetime) * 1'000'000);
    if (request.method == "GET") {
      return {.body = fmt::format(R"({{"AccessKeyId":"{}","SecretAccessKey":"s","Token":"t-{}","Expiration":"{}"}})", id, id, expires)};
    }
    return {.body =
                fmt::format("<R><Result><Credentials><AccessKeyId>{}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>\n t-{}"
                            "\n</SessionToken><Expiration>{}</Expiration></Credentials></Result></R>",
                            id, id, expires)};
  }

  std::string directory = fmt::format("{}/sluice-aws-{}", std::filesystem::temp_directory_path().string(), ::getpid());
  Fields variables;
  HttpOptions http;
  std::atomic<std::time_t> now = 1'800'000'000;
  std::atomic<std::time_t> lifetime = 3600;
  std::atomic<int> issued = 0;
  std::atomic<bool> failing = false;
  testing::LoopbackServer server{[this](const testing::HttpSeen& request) { return reply(request); }};
  std::optional<CredentialProvider> made;
};

// Sends nothing.
TEST(AwsSts, UsesTheCaOfAnotherServerOnlyIfItIsPrivate) {
  const HttpOptions http{.ca_file = "private.pem"};
  for (const char* origin : {"https://sts.eu-west-1.amazonaws.com", "https://vpce-1.sts.cn-north-1.vpce.Amazonaws.com.cn:443"}) {
    EXPECT_EQ(sts_options(http, TlsFiles::kForOtherServer, origin).ca_file, "");
    EXPECT_EQ(sts_options(http, TlsFiles::kForSts, origin).ca_file, "private.pem");
  }
  for (const char* origin : {"https://minio.example:9000", "https://sts.amazonaws.com.example", "https://[::1]:9000"}) {
    EXPECT_EQ(sts_options(http, TlsFiles::kForOtherServer, origin).ca_file, "private.pem");
  }
}

TEST_F(AwsProvider, NeverFallsBackToTheInstance) {
  EXPECT_THAT([&] { (void)provider().get(); }, ThrowsMessage<CredentialError>(HasSubstr(".aws/credentials")));
  EXPECT_TRUE(server.seen().empty());
  use_web_identity();
  use_container();
  failing = true;
  EXPECT_THROW((void)provider().get(), CredentialError);
  EXPECT_EQ(server.seen().size(), 1U);
}

TEST_F(AwsProvider, KeysAndProfilesComeBeforeRoles) {
  use_web_identity();
  variables["AWS_SHARED_CREDENTIALS_FILE"] = write("profiles", "[default]\naws_access_key_id=file\naws_secret_access_key=s");
  EXPECT_EQ(provider().get().access_key_id, "file");
  variables["AWS_PROFILE"] = "misspelt";
  EXPECT_THAT([&] { (void)provider().get(); }, ThrowsMessage<CredentialError>(HasSubstr("[misspelt]")));
  variables.insert({{"AWS_ACCESS_KEY_ID", "env"}, {"AWS_SECRET_ACCESS_KEY", "s"}});
  EXPECT_EQ(provider().get().access_key_id, "env");
  EXPECT_EQ(provider(R"({"access_key_id":"own","secret_access_key":"s"})").get().access_key_id, "own");
  EXPECT_EQ(provider(R"({"provider":"web_identity"})").get().access_key_id, "key1");
}

TEST_F(AwsProvider, RenewsAWebIdentityEarlyWithTheRotatedToken) {
  use_web_identity();
  EXPECT_EQ(provider().get().session_token.reveal(), "t-key1");
  EXPECT_THAT(server.seen().back().body, AllOf(HasSubstr("role%2Fpod"), EndsWith("WebIdentityToken=jwt.1")));
  EXPECT_FALSE(server.seen().back().header("authorization"));
  (void)write("token", "jwt.2");
  now += 2699;
  EXPECT_EQ(made->get().access_key_id, "key1");
  now += 1;
  EXPECT_EQ(made->get().access_key_id, "key2");
  EXPECT_THAT(server.seen().back().body, EndsWith("jwt.2"));
}

TEST_F(AwsProvider, KeepsValidCredentialsThroughAnOutage) {
  use_container();
  (void)provider().get();
  failing = true;
  now += 3000;
  for (int i = 0; i < 5; ++i) EXPECT_EQ(made->get().access_key_id, "key1");
  EXPECT_EQ(server.seen().size(), 2U);
  now += 600;
  EXPECT_THROW((void)made->get(), CredentialError);
  failing = false;
  EXPECT_EQ(made->get().access_key_id, "key2");
}

TEST_F(AwsProvider, ShortOrExpiredCredentialsAreNotFetchedForEachRequest) {
  use_container();
  for (const std::time_t seconds : {60, -60}) {
    lifetime = seconds;
    const std::string first = provider().get().access_key_id;
    now += 29;
    EXPECT_EQ(made->get().access_key_id, first);
    now += 1;
    EXPECT_NE(made->get().access_key_id, first);
  }
}

TEST_F(AwsProvider, RenewsRejectedCredentials) {
  use_container();
  (void)provider().get();
  made->invalidate();
  now += 1;
  EXPECT_EQ(made->get().access_key_id, "key2");
}

TEST_F(AwsProvider, PodIdentitySendsTheRotatedTokenAndBypassesTheProxy) {
  const testing::LoopbackServer proxy([](const testing::HttpSeen&) { return testing::HttpReply{.status = 502}; });
  http.proxy = Secret(proxy.url());
  use_container();
  variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = write("token", "first\n");
  (void)provider().get();
  EXPECT_EQ(server.seen().back().header("authorization"), "first");
  (void)write("token", "second");
  now += 3000;
  (void)made->get();
  EXPECT_EQ(server.seen().back().header("authorization"), "second");
  EXPECT_TRUE(proxy.seen().empty());
}

TEST_F(AwsProvider, ReadsTheInstanceRoleWithASessionToken) {
  EXPECT_EQ(provider(R"({"provider":"instance"})").get().access_key_id, "key1");
  EXPECT_EQ(server.seen().back().target, "/latest/meta-data/iam/security-credentials/node@role");
  variables["AWS_EC2_METADATA_DISABLED"] = "true";
  EXPECT_THROW((void)provider(R"({"provider":"instance"})").get(), CredentialError);
  EXPECT_EQ(server.seen().size(), 3U);
}

TEST_F(AwsProvider, ChainsToAnotherRoleButNotToTheSame) {
  use_web_identity();
  EXPECT_EQ(provider(R"({"role_arn":"arn:aws:iam::1:role/pod"})").get().access_key_id, "key1");
  EXPECT_EQ(provider(R"({"role_arn":"arn:aws:iam::2:role/lake","external_id":"a b","role_duration":"15m"})").get().access_key_id, "key3");
  const testing::HttpSeen request = server.seen().back();
  EXPECT_EQ(request.body,
            "Action=AssumeRole&DurationSeconds=900&ExternalId=a%20b&RoleArn=arn%3Aaws%3Aiam%3A%3A2%3Arole%2Flake&RoleSessionName=sluice&"
            "Version=2011-06-15");
  EXPECT_THAT(request.header("authorization").value_or(""), AllOf(HasSubstr("=key2/"), HasSubstr("/eu-west-1/sts/")));
  EXPECT_EQ(request.header("x-amz-security-token"), "t-key2");
}

TEST_F(AwsProvider, ErrorsOmitWhatTheServerEchoes) {
  failing = true;
  use_web_identity();
  EXPECT_THAT([&] { (void)provider().get(); }, ThrowsMessage<CredentialError>(AllOf(HasSubstr("AccessDenied"), Not(HasSubstr("jwt.1")))));
  use_container();
  variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "pod-token";
  EXPECT_THAT([&] { (void)provider(R"({"provider":"container"})").get(); },
              ThrowsMessage<CredentialError>(Not(::testing::AnyOf(HasSubstr("pod-token"), HasSubstr("/v1/")))));
  EXPECT_EQ(mask_secrets("bad " + std::string(80, 'x') + " token\nx-amz-security-token:t", {}), "bad *** token");
}

TEST_F(AwsProvider, TheConfigFileReplacesNoOtherIdentity) {
  variables["AWS_CONFIG_FILE"] = write("config", "[default]\naws_access_key_id=config\naws_secret_access_key=s");
  EXPECT_EQ(provider().get().access_key_id, "config");
  use_container();
  EXPECT_EQ(provider().get().access_key_id, "key1");
  variables["AWS_CONFIG_FILE"] = write("config", "[default]\nrole_arn=arn:x\nsource_profile=default");
  variables["AWS_SHARED_CREDENTIALS_FILE"] = write("keys", "[default]\naws_access_key_id=file\naws_secret_access_key=s");
  EXPECT_EQ(provider().get().access_key_id, "file");
}

TEST_F(AwsProvider, FindsTheRegionOfAProfile) {
  std::filesystem::create_directory(directory + "/.aws");
  (void)write(".aws/config",
              "\uFEFF[profile \"a b\"]\r\nregion = eu-north-1\r\ns3 =\r\n  region = nested\r\n[default]\r\nregion = other\r\n");
  variables = {{"HOME", directory}, {"AWS_PROFILE", "a b"}};
  EXPECT_EQ(resolve_region({}, environment_of(variables)), "eu-north-1");
  variables["AWS_REGION"] = "eu-west-2";
  EXPECT_EQ(resolve_region({}, environment_of(variables)), "eu-west-2");
  variables["AWS_REGION"] = "EU (London)";
  EXPECT_THROW((void)resolve_region({}, environment_of(variables)), ConfigError);
}

TEST_F(AwsProvider, FollowsTheRolesOfProfiles) {
  variables["AWS_CONFIG_FILE"] =
      write("config",
            "[default]\nrole_arn=arn:b\nsource_profile=node\nexternal_id=e\nduration_seconds=901\nrole_session_name=me\n"
            "[profile node]\nrole_arn=arn:a\ncredential_source=Ec2InstanceMetadata\n"
            "[profile pod]\nrole_arn=arn:c\nweb_identity_token_file=" +
                write("token", "jwt"));
  EXPECT_EQ(provider().get().access_key_id, "key3");
  EXPECT_THAT(server.seen().back().body, HasSubstr("DurationSeconds=901&ExternalId=e&RoleArn=arn%3Ab&RoleSessionName=me"));
  EXPECT_EQ(server.seen().back().header("x-amz-security-token"), "t-key2");
  EXPECT_EQ(provider(R"({"profile":"pod"})").get().access_key_id, "key4");
  for (const char* profile : {"default", "pod"}) {
    EXPECT_THAT([&] { (void)provider(fmt::format(R"({{"file":"{}/config","profile":"{}"}})", directory, profile)).get(); },
                ThrowsMessage<CredentialError>(HasSubstr("not allowed in aws.file")));
  }
}

TEST_F(AwsProvider, RunsACredentialProcessAgainBeforeTheExpiry) {
  const auto issue = [&](const char* key) {
    return write("the $keys",
                 fmt::format(R"({{"Version":1,"AccessKeyId":"{}","SecretAccessKey":"s","SessionToken":"t","Expiration":"{}"}})", key,
                             us_to_rfc3339((now + 3600) * 1'000'000)));
  };
  variables["AWS_CONFIG_FILE"] = write("config", "[default]\ncredential_process = \"cat\" \"" + issue("first") + '"');
  EXPECT_EQ(provider().get().session_token.reveal(), "t");
  (void)issue("second");
  EXPECT_EQ(made->get().access_key_id, "first");
  now += 2700;
  EXPECT_EQ(made->get().access_key_id, "second");
  EXPECT_THAT([&] { (void)provider(fmt::format(R"({{"file":"{}/config"}})", directory)).get(); },
              ThrowsMessage<CredentialError>(HasSubstr("not allowed in aws.file")));
  EXPECT_THAT([] { (void)run_credential_process("sleep 600", "p", {}, std::chrono::milliseconds(50)); },
              ThrowsMessage<CredentialError>(HasSubstr("timed out")));
}

TEST_F(AwsProvider, NamesTheProblemOfAProfile) {
  for (const auto& [profile, problem] :
       Fields{{"sso_session=work", "SSO"},
              {"role_arn=arn:a\nmfa_serial=m", "MFA"},
              {"role_arn=arn:a", "source_profile or credential_source"},
              {"role_arn=arn:a\nsource_profile=b\n[profile b]\nrole_arn=arn:b\nsource_profile=default", "loop"},
              {"credential_process=sh -c 'echo hidden >&2; exit 3'", "status 3"},
              {"credential_process=echo hidden", "Version"},
              {"credential_process=yes hidden", "1 MiB"},
              {"credential_process=echo 'hidden", "quote"},
              {"credential_process=/missing hidden", "/missing"}}) {
    variables["AWS_CONFIG_FILE"] = write("config", "[default]\n" + profile);
    EXPECT_THAT([&] { (void)provider().get(); }, ThrowsMessage<CredentialError>(AllOf(HasSubstr(problem), Not(HasSubstr("hidden")))));
  }
  EXPECT_TRUE(server.seen().empty());
}

TEST(AwsResponses, RejectsIncompleteOrUnsafeValues) {
  for (const char* json :
       {"", "<html>", R"({"AccessKeyId":"a"})", R"({"AccessKeyId":"a\r\nx: y","SecretAccessKey":"s"})",
        R"({"AccessKeyId":"a","SecretAccessKey":"s","Expiration":"soon"})", R"({"Code":"AssumeRoleUnauthorizedAccess"})"}) {
    EXPECT_THROW((void)parse_json_credentials(json, "mock"), CredentialError) << json;
    EXPECT_THROW((void)parse_sts_credentials(json, "mock"), CredentialError) << json;
  }
}

TEST(AwsFiles, ReadsAnUntidyProfile) {
  for (const std::string value : {"a#b", "\"a#b\"", "'a#b' ; note", "a#b  # note", "\u00A0a#b"}) {
    EXPECT_EQ(parse_profile("[profile p]\raws_access_key_id = " + value, "p").keys().access_key_id, "a#b") << value;
  }
}

// These functions only build strings. No provider exists here, so nothing is sent.
TEST(AwsEndpoints, DefaultsAreThoseOfTheSdks) {
  EXPECT_EQ(resolve_instance_url({}, environment_of({})), "http://169.254.169.254");
  EXPECT_EQ(resolve_container_url({}, environment_of({})), "");
  EXPECT_EQ(resolve_container_url({}, environment_of({{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/v2/x"}})), "http://169.254.170.2/v2/x");
  EXPECT_EQ(resolve_sts_url({}, "cn-north-1", environment_of({})), "https://sts.cn-north-1.amazonaws.com.cn");
  EXPECT_EQ(resolve_region({}, environment_of({{"AWS_DEFAULT_REGION", "eu-west-3"}})), "eu-west-3");
  for (const char* url : {"http://169.254.170.23/v1", "http://[fd00:ec2::23]/v1", "http://127.0.0.2:1/", "https://agent.invalid/"}) {
    EXPECT_TRUE(is_safe_container_url(url)) << url;
  }
  for (const char* url : {"http://agent.invalid/", "http://127.0.0.1.invalid/", "http://localhost@agent.invalid/", "file:///x", "x"}) {
    EXPECT_FALSE(is_safe_container_url(url)) << url;
  }
}

TEST(AwsSettings, NameTheMistake) {
  const Fields cases = {{R"({"role_arn":"lake"})", "not an ARN"},
                        {R"({"external_id":"x"})", "needs role_arn"},
                        {R"({"web_identity_token_file":"/t"})", "needs role_arn"},
                        {R"({"role_session_name":"my session"})", "session name"},
                        {R"({"provider":"container","profile":"p"})", "would ignore"},
                        {R"({"access_key_id":"a"})", "need both"}};
  for (const auto& mistake : cases) {
    EXPECT_THAT([&] { (void)parse_config<Settings>(mistake.first); }, ThrowsMessage<ConfigError>(HasSubstr(mistake.second)));
  }
}

// "get-vanilla" of AWS's Signature Version 4 test suite.
TEST(AwsSignature, SignsHeaders) {
  Request request{.method = "GET", .headers = {{"host", " example.amazonaws.com "}}};
  sign(request, {"AKIDEXAMPLE", Secret("wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY")}, {"service", "us-east-1", 1'440'938'160});
  EXPECT_EQ(request.headers["authorization"],
            "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, SignedHeaders=host;x-amz-date, "
            "Signature=5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31");
}

// The example of "Authenticating Requests: Using Query Parameters" in the S3 API reference.
TEST(AwsSignature, PresignsAnS3Url) {
  EXPECT_THAT(presign({.method = "GET", .path = "/test.txt", .headers = {{"host", "examplebucket.s3.amazonaws.com"}}},
                      {"AKIAIOSFODNN7EXAMPLE", Secret("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY")}, {"s3", "us-east-1", 1'369'353'600},
                      std::chrono::hours(24)),
              EndsWith("&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404"));
}

// The expected value is from botocore's SigV4QueryAuth.
TEST(AwsSignature, PresignsForOtherServices) {
  EXPECT_THAT(presign({.method = "GET", .path = "/a%20b", .query = {{"Action", "kafka-cluster:Connect"}}, .headers = {{"host", "h"}}},
                      {"a", Secret("s"), Secret("t/+=")}, {"kafka-cluster", "eu-west-1", 1'440'938'160}, std::chrono::minutes(15)),
              EndsWith("&X-Amz-Signature=7a6e56990c560d03d516923af0970a0e83429421d347bdb62050550308500b08"));
}

}  // namespace
}  // namespace sluice::aws

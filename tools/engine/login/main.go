// What the official OpenStack plugin makes of a folder, an environment and settings, read from standard input as JSON.
// It logs in and asks for the flavors and the images; a stand-in for the cloud notes what it is asked. It prints why it refuses.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"

	"github.com/gophercloud/gophercloud"
	"github.com/hashicorp/terraform-plugin-sdk/v2/diag"
	"github.com/hashicorp/terraform-plugin-sdk/v2/terraform"
	"github.com/terraform-provider-openstack/terraform-provider-openstack/openstack"
)

type question struct {
	Folder      string
	Environment map[string]string
	// By the names of the Terraform provider.
	Settings map[string]any
	// Where these are given only their proxies are told.
	URLs []string
}

type answer struct {
	Refused string   `json:"refused,omitempty"`
	Proxies []string `json:"proxies,omitempty"`
}

func main() {
	var asked question
	must(json.NewDecoder(os.Stdin).Decode(&asked))
	os.Clearenv()
	for name, value := range asked.Environment {
		must(os.Setenv(name, value))
	}
	must(os.Chdir(asked.Folder))
	var told answer
	if asked.URLs != nil {
		told.Proxies = proxies(asked.URLs)
	} else if err := login(asked.Settings); err != nil {
		told.Refused = err.Error()
	}
	must(json.NewEncoder(os.Stdout).Encode(told))
}

func login(settings map[string]any) error {
	provider := openstack.Provider()
	given := terraform.NewResourceConfigRaw(settings)
	for _, each := range provider.Validate(given) {
		if each.Severity == diag.Error {
			return errors.New(each.Summary)
		}
	}
	for _, each := range provider.Configure(context.Background(), given) {
		return errors.New(each.Summary)
	}
	config := provider.Meta().(*openstack.Config)
	compute, err := config.ComputeV2Client("")
	if err != nil {
		return err
	}
	if err := get(compute, "flavors"); err != nil {
		return err
	}
	image, err := config.ImageV2Client("")
	if err != nil {
		return err
	}
	return get(image, "images")
}

func get(client *gophercloud.ServiceClient, what string) error {
	var body any
	_, err := client.Get(client.ServiceURL(what), &body, nil)
	return err
}

// proxies tells the proxy of each URL, and nothing where it is asked directly.
func proxies(urls []string) []string {
	told := []string{}
	for _, each := range urls {
		asked, err := url.Parse(each)
		must(err)
		proxy, err := http.ProxyFromEnvironment(&http.Request{URL: asked})
		must(err)
		if proxy == nil {
			told = append(told, "")
		} else {
			told = append(told, proxy.String())
		}
	}
	return told
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
